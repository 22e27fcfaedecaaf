using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.RoleScripting;

/// <summary>Tests the <c>roles { }</c> section with <c>aq run</c>.</summary>
[Trait("Row", "QC-9")]
public sealed class RoleScriptTests
{
    private const string Variables = "$ACTORQUORUM_CLUSTER $ACTORQUORUM_NODE $ACTORQUORUM_ROLE $ACTORQUORUM_LEADER $ACTORQUORUM_TERM";

    [SkippableTheory]
    [InlineData("q")]
    [InlineData("SIGTERM")]
    public async Task A_leader_runs_its_scripts_at_the_start_and_end_of_its_leadership(string how)
    {
        using var scripts = new Scripts();
        await using var cluster = new RealCluster(
            1,
            Settings(scripts.Write("up", Variables, "echo taken"), scripts.Write("down", Variables, "sleep 1; echo given up")));
        var node = cluster.Nodes[0];
        await cluster.StartAsync();
        await node.Process!.WaitForOutputAsync("on-leader exited with code 0");

        if (how == "q") node.Process!.Type("q");
        else Signals.Send(node.Process!.Id, Signals.Terminate);

        (await node.Process!.WaitForExitAsync()).ShouldBe(0);
        scripts.ReadLog().ShouldBe(["up e2e n1 leader n1 1", "down e2e n1 follower  1"]);
        node.Process.Output.ShouldContain("INF n1 on-leader: taken");
        node.Process.Output.ShouldContain("INF n1 on-follower: given up", customMessage: "the process waits for the script");
    }

    [SkippableFact]
    [Trait("Length", "long")]
    public async Task A_change_of_the_leader_runs_scripts_on_both_nodes()
    {
        using var scripts = new Scripts();
        await using var cluster = new RealCluster(
            3, RealCluster.SteadyLeader + Settings(scripts.Write("up", "$ACTORQUORUM_NODE"), scripts.Write("down", "$ACTORQUORUM_NODE")));
        await cluster.StartAsync();
        var first = await cluster.LeaderAsync();
        await scripts.WaitForLineAsync($"up {first.Name}");

        await first.KillAsync();

        var second = await cluster.LeaderAsync();
        await scripts.WaitForLineAsync($"up {second.Name}");
        var third = cluster.Running.Single(node => node != second);
        await scripts.WaitForLineAsync($"down {third.Name}");
        scripts.ReadLog().Count(line => line == $"down {third.Name}").ShouldBe(1, "a follower runs nothing when its leader changes");
        first.Start();
        await scripts.WaitForLineAsync($"down {first.Name}");
        await first.Process!.WaitForOutputAsync("is running on-follower");
    }

    [SkippableFact]
    public async Task A_leader_that_fails_runs_the_follower_script()
    {
        using var scripts = new Scripts();
        await using var cluster = new RealCluster(
            1,
            Settings(scripts.Write("up", "of a leader"), scripts.Write("down", "of a follower"))
            + "\nactorquorum.storage { segment-size = 64KiB, reserve = 0B }");
        var node = cluster.Nodes[0];
        await cluster.StartAsync();
        await scripts.WaitForLineAsync("up of a leader");
        Directory.Move(Path.Combine(node.DataDirectory, "log"), Path.Combine(node.DataDirectory, "aside"));

        await Should.ThrowAsync<CallFailedException>(async () =>
        {
            for (var i = 0; i < 2; i++) await node.PutAsync($"large-{i}", new string('x', 100_000));
        });

        (await node.Process!.WaitForExitAsync()).ShouldBe(1, node.Process.ToString());
        scripts.ReadLog()[^1].ShouldBe("down of a follower");
    }

    [SkippableFact]
    public async Task A_second_ctrl_c_does_not_wait_for_a_script()
    {
        using var scripts = new Scripts();
        await using var cluster = new RealCluster(1, Settings(scripts.Write("up", "begins", "exec sleep 300"), null));
        var node = cluster.Nodes[0];
        await cluster.StartAsync();
        await scripts.WaitForLineAsync("up begins");
        Signals.Send(node.Process!.Id, Signals.Interrupt);
        await node.Process.WaitForOutputAsync("waiting for a role script");

        Signals.Send(node.Process.Id, Signals.Interrupt);

        (await node.Process.WaitForExitAsync()).ShouldBe(0);
        node.Process.Output.ShouldContain("received a second stop request");
    }

    [SkippableFact]
    public async Task A_node_does_not_start_if_a_script_is_missing()
    {
        await using var cluster = new RealCluster(1, Settings("no/such/script", null));

        var run = await CliProcess.RunAsync("run", "-c", cluster.Nodes[0].ConfigFile);

        run.ExitCode.ShouldBe(2, run.ToString());
        run.Errors.ShouldContain(
            $"roles.on-leader: the script {Path.GetFullPath("no/such/script")} does not exist");
        run.Errors.ShouldNotContain("\n");
        Directory.Exists(cluster.Nodes[0].DataDirectory).ShouldBeFalse("nothing was started");
    }

    private static string Settings(string? onLeader, string? onFollower) =>
        $"actorquorum.roles {{ on-leader = {Quoted(onLeader)}, on-follower = {Quoted(onFollower)} }}";

    private static string Quoted(string? path) => path is null ? "null" : $"\"{path}\"";
}
