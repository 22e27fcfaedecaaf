using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Voting;

/// <summary>Tests master election between real processes as nodes join, leave and crash.</summary>
public sealed class MastershipTests
{
    [Fact]
    [Trait("Row", "QC-2")]
    [Trait("Row", "QC-12")]
    public async Task The_first_node_is_the_master_and_the_second_one_is_its_slave()
    {
        await using var network = new VotingNetwork();

        // Long names in any script are shown in full.
        var (first, second) = ("узел-" + new string('節', 294) + "!", "κόμβος 2");
        var a = network.Start(first, network.Port(1));
        a.Process.CloseInput();
        await a.WaitForMasterAsync(first);

        var b = network.Start(second, network.Port(2));

        await b.WaitForMasterAsync(first);
        await a.Process.WaitForOutputAsync($"added {second}");
        await a.Process.WaitForOutputAsync("2 nodes connected now");
        b.Process.Output.ShouldNotContain($" set {second}", customMessage: "a node has no master before an election");
        a.Process.HasExited.ShouldBeFalse("closing standard input does not stop a node");
    }

    [Fact]
    [Trait("Row", "QC-5")]
    [Trait("Row", "QC-6")]
    [Trait("Row", "QC-7")]
    [Trait("Row", "QC-8")]
    public async Task The_oldest_remaining_node_replaces_a_killed_or_stopped_master()
    {
        await using var network = new VotingNetwork();
        var (a, b, c) = await StartThreeNodesAsync(network);
        foreach (var node in (VotingMember[])[a, b, c]) await node.WaitForMasterAsync("A");
        foreach (var node in (VotingMember[])[b, c]) await node.Process.WaitForOutputAsync("counts 3 members");

        await a.KillAsync();

        foreach (var node in (VotingMember[])[b, c])
        {
            await node.WaitForMasterAsync("B");
            node.Process.Output.ShouldMatch(@"lost connection from A: no message for ([4-9]\d{3}|\d{5,}) ms");
            node.Process.Output.ShouldNotContain("A left gracefully");
        }

        var restartedA = network.Start("A", network.Port(7));
        await restartedA.WaitForMasterAsync("B");
        foreach (var node in (VotingMember[])[b, c]) await node.Process.WaitForOutputAsync("reconnected to A (127.0.0.1:");

        await restartedA.Process.WaitForOutputAsync("counts 3 members");
        await b.LeaveAsync();

        foreach (var node in (VotingMember[])[restartedA, c])
        {
            await node.WaitForMasterAsync("C");
            node.Process.Output.ShouldContain("B left gracefully");
            node.Process.Output.ShouldNotContain("lost connection from B");
        }

        var rejoined = network.Start("B", network.Port(8));
        await rejoined.WaitForMasterAsync("C");
        await c.Process.WaitForOutputAsync("reconnected to B (127.0.0.1:");
    }

    [SkippableFact]
    [Trait("Length", "medium")]
    [Trait("Row", "QC-4")]
    [Trait("Row", "QC-5")]
    public async Task The_survivors_exit_with_code_4_when_two_of_four_nodes_are_killed()
    {
        using var scripts = new Scripts();
        await using var network = new VotingNetwork();
        var four = await network.StartInOrderAsync(
            ["A", "B", "C", "D"],
            "-m", scripts.Write("master", "$ACTORQUORUM_NODE"),
            "-s", scripts.Write("slave", "$ACTORQUORUM_NODE", "sleep 1; echo given up"));
        foreach (var node in four) await node.WaitForMasterAsync("A");
        foreach (var node in four) await node.Process.WaitForOutputAsync("4 nodes connected now");

        await four[3].Process.WaitForOutputAsync("counts 4 members");
        await scripts.WaitForLineAsync("master A");

        four[1].Process.Kill();
        four[2].Process.Kill();

        foreach (var node in (VotingMember[])[four[0], four[3]])
        {
            (await node.Process.WaitForExitAsync()).ShouldBe(4, node.Process.ToString());
            node.Process.Errors.ShouldStartWith("aq: ");
            node.Process.Errors.ShouldContain("lost");
            node.Process.Errors.ShouldNotContain("\n");
        }

        four[3].Process.Output.ShouldNotContain("set D as new master");
        four[0].Process.Output.ShouldContain("on-follower: given up", customMessage: "the slave script runs before the node exits");
    }

    [Fact]
    [Trait("Row", "QC-5")]
    public async Task A_waiting_node_rejoins_when_a_majority_returns()
    {
        await using var network = new VotingNetwork();
        string[] wait = ["--on-minority", "wait"];
        var three = await network.StartInOrderAsync(["A", "B", "C"], wait);
        foreach (var node in three) await node.WaitForMasterAsync("A");
        foreach (var node in three) await node.Process.WaitForOutputAsync("3 nodes connected now");
        var c = three[2];
        await c.Process.WaitForOutputAsync("counts 3 members");

        three[0].Process.Kill();
        three[1].Process.Kill();

        await c.Process.WaitForOutputAsync("C is waiting for a majority");
        VotingMember[] rejoined = [network.Start("A", network.Port(7), wait), network.Start("B", network.Port(8), wait), c];
        await Poll.UntilAsync(
            "all three agree on the master",
            () => rejoined.All(node => node.Master is { } master && master == c.Master),
            () => string.Join('\n', rejoined.Select(node => node.Process)));
        foreach (var node in rejoined) node.Process.HasExited.ShouldBeFalse();
    }

    [Theory]
    [Trait("Row", "QC-2")]
    [InlineData("--use-port-instead-of-life-time")]
    [InlineData("--use_port_instead_of_life_time")]
    public async Task The_node_with_the_lowest_port_wins_when_electing_by_port(string option)
    {
        await using var network = new VotingNetwork();
        var elder = network.Start("elder", network.Port(2), option);
        await elder.Process.WaitForOutputAsync("is listening on");
        var lower = network.Start("lower", network.Port(1), option);

        await lower.WaitForMasterAsync("lower");
        await elder.WaitForMasterAsync("lower");
    }

    [Fact]
    [Trait("Row", "QC-1")]
    public async Task Nodes_of_different_clusters_do_not_connect()
    {
        await using var network = new VotingNetwork();
        var one = network.Start("one", network.Port(1), "--cluster", "shop");
        var other = network.Start("other", network.Port(2), "--cluster", "lab");

        await one.WaitForMasterAsync("one");
        await other.WaitForMasterAsync("other");

        one.Process.Output.ShouldNotContain("connected now");
    }

    internal static async Task<(VotingMember A, VotingMember B, VotingMember C)> StartThreeNodesAsync(
        VotingNetwork network, params IEnumerable<string> options)
    {
        var three = await network.StartInOrderAsync(["A", "B", "C"], options);
        foreach (var node in three) await node.Process.WaitForOutputAsync("3 nodes connected now");
        return (three[0], three[1], three[2]);
    }
}
