using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands;

public sealed class StatusProblemTests
{
    [Fact]
    public async Task The_status_says_why_a_member_cannot_do_its_job()
    {
        await using var cluster = new RealCluster(3);
        var node = cluster.Nodes[0];
        node.Start();
        await node.WaitForStartupAsync();

        var status = await CliProcess.RunAsync("status", "--endpoints", node.ClientAddress);

        // A problem replaces the first reason five seconds after the start, which a busy machine can need to run the command.
        status.Output.ShouldMatch(
            "n1: the cluster has not accepted this node's data directory yet, so the node cannot vote"
            + @"|problem \(cannot-vote\): n1 has a new data directory, and cannot vote yet");
    }
}
