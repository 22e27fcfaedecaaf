using ActorQuorum.Cli.Simulations;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Tools;

public sealed class SimulateTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task The_same_seed_gives_the_same_trace_hash_in_two_processes()
    {
        // An even seed also changes the members.
        var first = await CliProcess.RunAsync("simulate", "--seed", "8", "--duration", "3");
        var second = await CliProcess.RunAsync("simulate", "--seed", "8", "--duration", "3");

        first.ExitCode.ShouldBe(0, first.ToString());
        Hash(first).ShouldStartWith("trace hash ");
        Hash(second).ShouldBe(Hash(first));
        PressureHash(second).ShouldBe(PressureHash(first));
    }

    [Fact]
    public async Task The_replay_command_of_a_run_under_pressure_runs_nothing_else()
    {
        var run = await CliProcess.SucceedAsync(PressureBatch.GetReplayCommand(8).Split(' ')[1..]);

        run.Output.ShouldContain("1 of 1 seeds (8..8) under pressure");
        run.Output.ShouldContain("shape: ");
        run.Output.ShouldNotContain("elections");
    }

    [Fact]
    public void The_replay_command_of_a_constant_election_includes_the_faults() =>
        new VotingBatch(new() { Seed = 1, Nodes = 3, Duration = TimeSpan.FromSeconds(2) }, "crash", new(1, 9)).GetReplayCommand(7)
            .ShouldBe("aq simulate --protocol constant --seed 7 --nodes 3 --duration 2 --faults crash");

    [Theory]
    [InlineData("all", 8, true)]
    [InlineData("all", 7, false)]
    [InlineData("members", 7, true)]
    [InlineData("crash,members", 8, true)]
    [InlineData("crash", 8, false)]
    [InlineData("none", 8, false)]
    public void Members_change_if_requested_or_if_the_seed_is_even(string faults, ulong seed, bool changesMembers) =>
        new RunSettings(3, TimeSpan.FromSeconds(5), faults).CreateOptions(seed).Changes.ShouldBe(changesMembers);

    [Fact]
    [Trait("Length", "medium")]
    public async Task Membership_changes_are_simulated_on_request()
    {
        var run = await CliProcess.SucceedAsync(
            "simulate", "--seed", "7", "--duration", "5", "--nodes", "3", "--faults", "members", "--runs", "faults");

        run.Output.ShouldNotContain("under pressure");
        run.Output.ShouldNotContain(" 0 voter changes, 0 joins");
    }

    [Fact]
    [Trait("Length", "long")]
    public async Task Nodes_go_solo_and_are_reset_on_request()
    {
        var run = await CliProcess.RunAsync(
            "simulate", "--seeds", "1..4", "--duration", "10", "--nodes", "3", "--faults", "solo,reset", "--runs", "faults");

        run.ExitCode.ShouldBe(0, run.ToString());
        run.Output.ShouldContain("4 of 4 seeds (1..4)");
        run.Output.ShouldContain("elections");
        run.Output.ShouldNotContain(" 0 resets");
        run.Output.ShouldNotContain(" 0 nodes that left their cluster");
        run.Output.ShouldContain(" 0 disks lost");
    }

    [Theory]
    [InlineData("there is no fault 'earthquake'", "--faults", "crash,earthquake")]
    [InlineData("in the wrong order: write --seeds 5..9", "--seeds", "9..5")]
    [InlineData("not a range of seeds", "--seeds", "many")]
    [InlineData("not both", "--seed", "1", "--seeds", "1..2")]
    [InlineData("--nodes 16 is out of range", "--nodes", "16")]
    [InlineData("--duration 0 is out of range", "--duration", "0")]
    [InlineData("--trace needs a single --seed", "--trace", "x.txt")]
    [InlineData("--trace or --view, not both", "--trace", "x.txt", "--view")]
    [InlineData("--view shows Raft only", "--view", "--protocol", "constant")]
    [InlineData("--runs pressure cannot be combined", "--runs", "pressure", "--view")]
    [InlineData("--runs pressure cannot be combined", "--runs", "pressure", "--protocol", "constant")]
    public async Task An_invalid_command_line_exits_with_code_2_and_prints_the_reason(string expectedError, params string[] arguments)
    {
        var result = await CliProcess.RunAsync(["simulate", .. arguments]);

        result.ExitCode.ShouldBe(2, result.ToString());
        result.Errors.ShouldContain(expectedError);
    }

    private static string PressureHash(CliProcess run) =>
        run.Output.Split('\n').Single(line => line.StartsWith("under pressure, trace hash", StringComparison.Ordinal));

    private static string Hash(CliProcess run) =>
        run.Output.Split('\n').Single(line => line.StartsWith("trace hash", StringComparison.Ordinal));
}
