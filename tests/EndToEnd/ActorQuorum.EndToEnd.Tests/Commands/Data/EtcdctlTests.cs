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

        await Poll.UntilAsync("the follower becomes the leader", async () => await _cluster.LeaderAsync() == follower);
    }

    private async Task<CliProcess> EtcdctlAsync(params IEnumerable<string> arguments)
    {
        Skip.If(ProgramPath is null, "etcdctl (Debian: etcd-client) is not installed.");
        var result = await CliProcess.RunAsync(CliProcess.StartProgram(ProgramPath!, [$"--endpoints={_cluster.Endpoints}", .. arguments]));
        result.ExitCode.ShouldBe(0, result.ToString());
        return result;
    }
}
