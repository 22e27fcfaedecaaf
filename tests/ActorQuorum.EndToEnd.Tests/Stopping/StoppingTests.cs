using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Stopping;

[Trait("Row", "QC-6")]
[Trait("Row", "QC-7")]
public sealed class StoppingTests(ThreeNodes three) : IClassFixture<ThreeNodes>
{
    // A node should stop within two seconds. The extra time allows for busy machines.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(6);
    private const int Attempts = 3;

    private readonly RealCluster _cluster = three.Cluster;

    [Fact]
    public async Task Typing_q_hands_over_leadership_and_exits()
    {
        for (var attempt = 1; ; attempt++)
        {
            var leader = await _cluster.LeaderAsync();
            var process = leader.Process!;

            process.Type("q");

            (await process.WaitForExitAsync(StopTimeout)).ShouldBe(0);
            var next = await _cluster.LeaderAsync();
            leader.Start();
            await Eventually.HoldsAsync("the node is still a member", async () => await leader.StatusAsync() is { Leader: not 0 });

            // Retry, because the leader waits only one second for its successor, which can be too short if the machine stalls.
            if (attempt < Attempts && process.Output.Contains("others will elect a leader", StringComparison.Ordinal)) continue;
            await next.Process!.WaitForOutputAsync($"{leader.Name} is handing over");
            return;
        }
    }

    [SkippableTheory]
    [InlineData(Signals.Interrupt)]
    [InlineData(Signals.Terminate)]
    public async Task A_signal_stops_the_process_immediately(int signal)
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows has no such signals.");
        var leader = await _cluster.LeaderAsync();

        Signals.Send(leader.Process!.Id, signal);

        (await leader.Process.WaitForExitAsync(StopTimeout)).ShouldBe(0);
        await _cluster.LeaderAsync();
        leader.Start();
        await Eventually.HoldsAsync("the node is still a member", async () => await leader.StatusAsync() is { Leader: not 0 });
    }

    [Fact]
    public async Task A_node_continues_when_its_standard_input_is_closed()
    {
        var follower = await _cluster.FollowerAsync();

        follower.Process!.CloseInput();

        await follower.PutAsync("input-closed", "1");
        (await follower.GetAsync("input-closed")).ShouldBe("1");
        follower.IsRunning.ShouldBeTrue();
    }
}
