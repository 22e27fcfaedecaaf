using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Voting;

/// <summary>The options <c>-m</c> and <c>-s</c> of <c>aq vote</c>.</summary>
[Trait("Row", "QC-9")]
public sealed class VoteScriptTests
{
    [SkippableFact]
    public async Task Scripts_run_when_a_node_becomes_or_stops_being_master()
    {
        using var scripts = new Scripts();
        await using var network = new VotingNetwork();
        var master = scripts.Write(
            "master",
            "$ACTORQUORUM_CLUSTER $ACTORQUORUM_NODE $ACTORQUORUM_ROLE $ACTORQUORUM_LEADER",
            "echo epoch $ACTORQUORUM_EPOCH of $ACTORQUORUM_FORMATION");
        var slave = scripts.Write("slave", "$ACTORQUORUM_NODE $ACTORQUORUM_ROLE");
        var (a, b, c) = await MastershipTests.StartThreeNodesAsync(network, "--cluster", "shop", "-m", master, "-s", slave);
        foreach (var line in (string[])["master shop A leader A", "slave B follower", "slave C follower"])
            await scripts.WaitForLineAsync(line);
        await a.Process.WaitForOutputAsync("on-leader: epoch ");

        // Ctrl-C stops the node immediately, without a goodbye. Its slave script still runs.
        Signals.Send(a.Process.Id, Signals.Interrupt);

        (await a.Process.WaitForExitAsync()).ShouldBe(0, a.Process.ToString());
        scripts.ReadLog().ShouldContain("slave A follower");
        await c.WaitForMasterAsync("B");
        await scripts.WaitForLineAsync("master shop B leader B");
        await b.Process.WaitForOutputAsync("on-leader: epoch ");
        b.Process.Output.ShouldContain("lost connection from A");
        scripts.ReadLog().Count(line => line == "slave C follower").ShouldBe(1, "C remains a slave, so its script runs only once");
        scripts.ReadLog().Distinct().Order(StringComparer.Ordinal).ToArray().ShouldBe(
        [
            "master shop A leader A", "master shop B leader B", "slave A follower", "slave B follower", "slave C follower",
        ]);
        Epoch(b).ShouldBeGreaterThan(Epoch(a));
    }

    [SkippableTheory]
    [InlineData("-m")]
    [InlineData("--master-script")]
    [InlineData("--masterScript")]
    [InlineData("--master_script")]
    [InlineData("-s")]
    [InlineData("--slaveScript")]
    public async Task A_node_does_not_start_if_a_script_is_missing(string option)
    {
        var vote = await CliProcess.RunAsync("vote", option, "no/such/script");

        vote.ExitCode.ShouldBe(2, vote.ToString());
        vote.Errors.ShouldContain($"the script {Path.GetFullPath("no/such/script")} does not exist");
        vote.Errors.ShouldNotContain("\n");
        vote.Output.ShouldBeEmpty("nothing was started");
    }

    private static long Epoch(VotingMember node) => long.Parse(
        node.Process.Output.Split('\n').Last(line => line.Contains("on-leader: epoch ", StringComparison.Ordinal)).Split(' ')[^3],
        System.Globalization.CultureInfo.InvariantCulture);
}
