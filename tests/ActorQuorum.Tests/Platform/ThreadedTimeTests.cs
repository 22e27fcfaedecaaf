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
}
