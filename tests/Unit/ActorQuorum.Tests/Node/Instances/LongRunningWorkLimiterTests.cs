using ActorQuorum.Node.Instances;

namespace ActorQuorum.Tests.Node.Instances;

public sealed class LongRunningWorkLimiterTests
{
    private readonly LongRunningWorkLimiter _work = new(maxThreads: 1);

    [Fact]
    public async Task Work_does_not_run_on_the_thread_pool() =>
        (await _work.RunAsync(() => Thread.CurrentThread.IsThreadPoolThread, TimeSpan.Zero, default)).ShouldBeFalse();

    [Fact]
    public async Task Work_is_refused_if_no_thread_becomes_free_in_time()
    {
        using var release = new ManualResetEvent(false);
        var first = _work.RunAsync(release.WaitOne, TimeSpan.Zero, default);

        await Assert.ThrowsAsync<TimeoutException>(() => _work.RunAsync(() => 2, TimeSpan.Zero, default));

        release.Set();
        await first.InTime();
        (await _work.RunAsync(() => 3, TimeSpan.Zero, default)).ShouldBe(3);
    }
}
