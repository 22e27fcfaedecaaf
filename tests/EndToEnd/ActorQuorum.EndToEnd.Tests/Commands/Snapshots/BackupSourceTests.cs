using System.Net;
using System.Net.Sockets;
using ActorQuorum.Chaos.Pressure;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

public sealed class BackupSourceTests
{
    [Fact]
    public async Task A_member_that_is_cut_off_gives_a_backup_only_on_request_and_as_the_last_choice()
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

        var cutOff = $"{old.ClientAddress},{old.ClientAddress.Replace("127.0.0.1", "localhost")}";
        foreach (var endpoints in (string[])[old.ClientAddress, cutOff])
        {
            var failed = await CliProcess.RunAsync("snapshot", "save", Path.Combine(cluster.Folder, "failed"), "--endpoints", endpoints);
            failed.ExitCode.ShouldBe(3, failed.ToString());
            failed.Errors.ShouldContain("--stale");
            Directory.GetFiles(cluster.Folder, "failed*").ShouldBeEmpty();
        }

        // The member itself rejects etcd's clients, which do not check it first, with a code that they do not retry.
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new StringContent("{}");
        using var response = await http.PostAsync(new Uri($"http://{old.ClientAddress}/v3/maintenance/snapshot"), request);
        (await response.Content.ReadAsStringAsync()).ShouldMatch("\"grpc_code\":9,.*no quorum has confirmed");

        var preferred = await SaveAsync("preferred", $"{old.ClientAddress},{current.ClientAddress}");
        preferred.Output.ShouldContain("keys      2");
        preferred.Errors.ShouldBeEmpty();

        var last = await SaveAsync("last", cutOff);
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

        Task<CliProcess> SaveAsync(string name, string endpoints) => CliProcess.SucceedAsync(
            "snapshot", "save", Path.Combine(cluster.Folder, name), "--stale", "--endpoints", endpoints, "--timeout", "60s");
    }

    [Fact]
    public async Task The_data_of_a_survivor_that_cannot_replay_its_log_is_saved_from_its_directory()
    {
        await using var cluster = new RealCluster(2, "actorquorum { snapshot.entries = 10, limits.request-timeout = 2s }");
        var survivor = cluster.Nodes[0];
        await cluster.StartAsync();

        // The large values are in the snapshot's files and in the log after it.
        var values = Enumerable.Range(0, 15).ToDictionary(number => $"k{number}", number => new string((char)('a' + number), 20_000));
        foreach (var (key, value) in values) await survivor.WriteAsync(key, value);
        foreach (var node in cluster.Nodes) await node.KillAsync();
        survivor.Start();
        await survivor.WaitForStartupAsync();
        var backup = Path.Combine(cluster.Folder, "backup.snap");
        var online = await CliProcess.RunAsync("snapshot", "save", backup, "--stale", "--endpoints", survivor.ClientAddress);
        online.Errors.ShouldContain("stop this member, and run `aq snapshot save --offline`");
        (await CliProcess.RunAsync("snapshot", "save", backup, "--offline", "-c", survivor.ConfigFile)).ExitCode.ShouldBe(1);
        await survivor.KillAsync();

        await CliProcess.SucceedAsync("snapshot", "save", backup, "--offline", "-c", survivor.ConfigFile);

        await using var restored = new RealCluster(1);
        await CliProcess.SucceedAsync("snapshot", "restore", backup, "-c", restored.Nodes[0].ConfigFile);
        await restored.StartAsync();
        await restored.Nodes[0].ReadAsync("k0");
        (await restored.Nodes[0].GetAllAsync("k", serializable: false)).ShouldBe(values, ignoreOrder: true);

        // The directory is unchanged, so the old cluster can still return.
        await cluster.StartAsync();
        (await survivor.ReadAsync("k14")).ShouldBe(values["k14"]);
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
            "snapshot", "save", Path.Combine(cluster.Folder, "last"), "--stale",
            "--endpoints", $"{hung.LocalEndpoint},{survivor.ClientAddress}");

        save.Output.ShouldContain("keys      1");
        save.Errors.ShouldContain("may lack acknowledged writes");
    }
}
