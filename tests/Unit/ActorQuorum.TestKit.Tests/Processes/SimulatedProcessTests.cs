using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Tests.Processes;

public sealed class SimulatedProcessTests
{
    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(10);
    private readonly TestKit.Processes.Simulation _simulation = new(seed: 1);
    private readonly SimulatedProcess _process;

    public SimulatedProcessTests() => _process = new(_simulation, node: 1, new(_simulation));

    [Fact]
    public void A_paused_process_does_all_waiting_work_after_the_pause()
    {
        var fireCount = 0;
        using var timer = _process.Clock.CreateTimer(_ => fireCount++, null, s_period, s_period);
        _process.Pause(TimeSpan.FromSeconds(1));
        _simulation.RunFor(TimeSpan.FromSeconds(0.9));
        fireCount.ShouldBe(0);
        _simulation.RunFor(TimeSpan.FromSeconds(1));
        fireCount.ShouldBeGreaterThan(50);
    }

    /// <summary>Deferred timers wait for the end of the first pause, so the process must not count as running before then.</summary>
    [Fact]
    public void A_shorter_pause_does_not_end_a_longer_one()
    {
        _process.Pause(TimeSpan.FromSeconds(4));
        _process.Pause(TimeSpan.FromSeconds(1));
        _process.PausedUntil.ShouldBe(TimeSpan.FromSeconds(4));
    }

    [Fact]
    public void A_timer_fires_until_it_is_disposed()
    {
        var fireCount = 0;
        var timer = _process.Clock.CreateTimer(_ => fireCount++, null, s_period, s_period);
        _simulation.RunFor(5 * s_period);
        timer.Dispose();
        _simulation.RunFor(5 * s_period);
        fireCount.ShouldBe(5);
    }

    [Fact]
    public void Nothing_is_flushed_after_a_crash()
    {
        var steps = new List<string>();
        var disk = new SimulatedDiskThread(_process, () => DiskLatency.Fast);
        disk.Run(
            () =>
            {
                steps.Add("write");
                _process.Crash();
            },
            () => steps.Add("flush"), () => steps.Add("done"));
        _simulation.RunFor(TimeSpan.FromSeconds(1));
        steps.ShouldBe(["write"]);
    }
}
