using System.Globalization;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

/// <summary>Runs <c>etcdctl</c> if it is installed.</summary>
[Collection(SharedCluster.Name)]
public sealed class EtcdctlTests(ThreeNodes three)
{
    private const string Program = "etcdctl";

    private static readonly string? ProgramPath = CliProcess.Find(Program);

    private readonly RealCluster _cluster = three.Cluster;

    [SkippableFact]
    public async Task Etcdctl_puts_gets_and_deletes()
    {
        (await EtcdctlAsync("put", "ctl/a", "1")).Output.ShouldBe("OK");
        (await EtcdctlAsync("put", "ctl/b", "2")).Output.ShouldBe("OK");
        (await EtcdctlAsync("get", "ctl/a")).Output.ShouldBe("ctl/a\n1");
        (await EtcdctlAsync("get", "--prefix", "ctl/")).Output.ShouldBe("ctl/a\n1\nctl/b\n2");
        (await EtcdctlAsync("del", "--prefix", "ctl/")).Output.ShouldBe("2");
        (await EtcdctlAsync("get", "--prefix", "ctl/")).Output.ShouldBe("");
    }

    [SkippableFact]
    public async Task Etcdctl_sorts_reads_old_revisions_and_compacts()
    {
        (await EtcdctlAsync("put", "old/a", "2")).Output.ShouldBe("OK");
        (await EtcdctlAsync("put", "old/b", "1")).Output.ShouldBe("OK");
        var header = (await EtcdctlAsync("get", "old/a", "-w", "fields")).Output.Split('\n')
            .First(line => line.StartsWith("\"Revision\"", StringComparison.Ordinal));
        var revision = long.Parse(header.Split(' ')[^1], CultureInfo.InvariantCulture);
        (await EtcdctlAsync("put", "old/a", "3")).Output.ShouldBe("OK");
        (await EtcdctlAsync("get", "--prefix", "old/", "--sort-by=value", "--order=DESCEND", "--print-value-only")).Output.ShouldBe("3\n1");
        (await EtcdctlAsync("get", "old/a", $"--rev={revision}")).Output.ShouldBe("old/a\n2");
        (await EtcdctlAsync("compact", $"{revision + 1}")).Output.ShouldBe($"compacted revision {revision + 1}");

        var refused = await CliProcess.RunAsync(
            CliProcess.StartProgram(ProgramPath!, $"--endpoints={_cluster.Endpoints}", "get", "old/a", $"--rev={revision}"));
        (refused.Output + refused.Errors).ShouldContain("etcdserver: mvcc: required revision has been compacted");
    }

    [SkippableFact]
    public async Task Etcdctl_shows_status_and_members()
    {
        var status = await EtcdctlAsync("endpoint", "status", "-w", "simple");
        status.Output.Split('\n').Length.ShouldBe(3);
        status.Output.Split('\n').Count(line => line.Split(", ")[4] == "true").ShouldBe(1);

        var members = await EtcdctlAsync("member", "list");
        foreach (var node in _cluster.Nodes)
            members.Output.ShouldContain($"started, {node.Name}, http://{node.PeerAddress}, http://{node.ClientAddress}, false");
    }

    [SkippableFact]
    public async Task Etcdctl_moves_the_leader()
    {
        var follower = await _cluster.FollowerAsync();
        var id = (await follower.StatusAsync())!.Header.MemberId.ToString("x", CultureInfo.InvariantCulture);

        (await EtcdctlAsync("move-leader", id)).Output.ShouldContain("Leadership transferred from ");

        await Eventually.HoldsAsync("the follower becomes the leader", async () => await _cluster.LeaderAsync() == follower);
    }

    private async Task<CliProcess> EtcdctlAsync(params IEnumerable<string> arguments)
    {
        Skip.If(ProgramPath is null, "etcdctl (Debian: etcd-client) is not installed.");
        var result = await CliProcess.RunAsync(CliProcess.StartProgram(ProgramPath!, [$"--endpoints={_cluster.Endpoints}", .. arguments]));
        result.ExitCode.ShouldBe(0, result.ToString());
        return result;
    }
}
