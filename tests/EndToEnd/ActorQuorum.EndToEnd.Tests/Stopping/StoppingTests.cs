using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Stopping;

[Trait("Row", "QC-6")]
[Trait("Row", "QC-7")]
public sealed class StoppingTests(ThreeNodes three) : IClassFixture<ThreeNodes>
{
    private readonly RealCluster _cluster = three.Cluster;

    [SkippableTheory]
    [InlineData(null)]
    [InlineData(Signals.Interrupt)]
    [InlineData(Signals.Terminate)]
    public async Task Typing_q_or_a_signal_hands_over_leadership_and_exits(int? signal)
    {
        Skip.If(signal is not null && OperatingSystem.IsWindows(), "Windows has no such signals.");
        var leader = await _cluster.LeaderAsync();

        if (signal is null) leader.Process!.Type("q");
        else Signals.Send(leader.Process!.Id, signal.Value);

        (await leader.Process.WaitForExitAsync()).ShouldBe(0);
        var next = await _cluster.LeaderAsync();
        leader.Start();
        await Poll.UntilAsync("the node is still a member", async () => await leader.StatusAsync() is { Leader: not 0 });
        await next.Process!.WaitForOutputAsync($"{leader.Name} is handing over");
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
