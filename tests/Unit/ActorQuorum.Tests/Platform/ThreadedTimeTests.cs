using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Tests.Platform;

public sealed class ThreadedTimeTests
{
    [Fact]
    public async Task A_periodic_timer_fires_until_it_is_disposed()
    {
        var (ticks, period) = (0, TimeSpan.FromMilliseconds(5));
        var (third, runner) = (new TaskCompletionSource(), new TaskCompletionSource<Thread>());
        var started = ThreadedTime.Instance.GetTimestamp();
        var timer = ThreadedTime.Instance.CreateTimer(
            _ =>
            {
                if (++ticks == 3) third.SetResult();
                runner.TrySetResult(Thread.CurrentThread);
            },
            null, period, period);

        await third.Task.InTime();
        ThreadedTime.Instance.GetElapsedTime(started).ShouldBeGreaterThanOrEqualTo(3 * period);

        timer.Dispose();
        var thread = await runner.Task;
        await Eventually.ShouldBeAsync(() => !thread.IsAlive, "the thread exits");
    }

    [Fact]
    public async Task A_timer_leaves_out_the_ticks_that_its_state_does_not_need()
    {
        var (ticks, period, second) = (0, TimeSpan.FromMilliseconds(2), new TaskCompletionSource<TimeSpan>());
        var started = ThreadedTime.Instance.GetTimestamp();
        using var timer = ThreadedTime.Instance.CreateTimer(
            _ =>
            {
                if (++ticks == 2) second.SetResult(ThreadedTime.Instance.GetElapsedTime(started));
            },
            new Skipper(100), period, period);

        (await second.Task.InTime()).ShouldBeGreaterThanOrEqualTo(102 * period);
    }

    private sealed class Skipper(int count) : ISkipsTicks
    {
        public int CountNeedlessTicks() => count;
    }
}
