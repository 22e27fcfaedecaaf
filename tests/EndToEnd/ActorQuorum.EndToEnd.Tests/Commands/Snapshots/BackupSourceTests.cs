using System.Net;
using System.Net.Sockets;
using ActorQuorum.Chaos.Pressure;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

public sealed class BackupSourceTests
{
    [Fact]
    public async Task A_member_that_is_cut_off_gives_a_backup_only_as_the_last_choice()
    {
        await using var cluster = new RealCluster(3);
        var current = cluster.Nodes[0];
        var old = cluster.Nodes[2];

        // Proxies carry all connections of the member that will be cut off.
        SlowLink[] links = [.. cluster.Nodes.Select(node => new SlowLink(IPEndPoint.Parse(node.PeerAddress).Port))];
        foreach (var node in cluster.Nodes.Take(2))
            await File.AppendAllTextAsync(node.ConfigFile, $"actorquorum.peers.dial = [\"n3={links[2].Address}\"]");
        await File.AppendAllTextAsync(old.ConfigFile, $"""
            actorquorum.peers.dial = ["n1={links[0].Address}", "n2={links[1].Address}"]
            actorquorum.limits.request-timeout = 1s
            """);
        await cluster.StartAsync();
        foreach (var node in cluster.Nodes) await node.WaitForVoteAsync();
        await current.WriteAsync("early", "1");
        await old.WaitForValueAsync("early", "1");
        await old.Process!.WaitForOutputAsync("has started and is serving reads");
        foreach (var link in links) link.Dispose();
        await Poll.UntilAsync("it has no leader", async () => await old.StatusAsync() is { Leader: 0 });
        await current.WriteAsync("late", "1");

        var preferred = await SaveAsync("preferred", $"{old.ClientAddress},{current.ClientAddress}");
        preferred.Output.ShouldContain("keys      2");
        preferred.Errors.ShouldBeEmpty();

        var last = await SaveAsync("last", $"{old.ClientAddress},{old.ClientAddress.Replace("127.0.0.1", "localhost")}");
        last.Output.ShouldContain("keys      1");
        last.Errors.ShouldContain("may lack acknowledged writes");

        await old.KillAsync();
        old.Start();
        await old.WaitForStartupAsync();

        // The last backup has left a snapshot of the whole log.
        var restarted = await SaveAsync("restarted", old.ClientAddress);
        restarted.Output.ShouldContain("keys      1");
        restarted.Errors.ShouldContain("may lack acknowledged writes");

        // Without a quorum, aq prefers the member with the newest data.
        await cluster.Nodes[1].KillAsync();
        var rescued = await SaveAsync("rescued", $"{old.ClientAddress},{current.ClientAddress}");
        rescued.Output.ShouldContain("keys      2");
        rescued.Errors.ShouldContain("may lack acknowledged writes");

        Task<CliProcess> SaveAsync(string name, string endpoints) =>
            CliProcess.SucceedAsync("snapshot", "save", Path.Combine(cluster.Folder, name), "--endpoints", endpoints, "--timeout", "60s");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Without_a_quorum_a_first_endpoint_that_hangs_does_not_prevent_a_backup()
    {
        await using var cluster = new RealCluster(2);
        var survivor = cluster.Nodes[0];
        await cluster.StartAsync();
        await survivor.WriteAsync("key", "1");
        await survivor.Process!.WaitForOutputAsync("has started and is serving reads");
        await cluster.Nodes[1].KillAsync();
        await Poll.UntilAsync("it has no leader", async () => await survivor.StatusAsync() is { Leader: 0 });
        using var hung = new TcpListener(IPAddress.Loopback, 0);
        hung.Start();

        var save = await CliProcess.SucceedAsync(
            "snapshot", "save", Path.Combine(cluster.Folder, "last"), "--endpoints", $"{hung.LocalEndpoint},{survivor.ClientAddress}");

        save.Output.ShouldContain("keys      1");
        save.Errors.ShouldContain("may lack acknowledged writes");
    }
}
