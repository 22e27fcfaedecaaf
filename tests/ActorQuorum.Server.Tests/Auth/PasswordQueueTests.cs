using ActorQuorum.Server.Auth;

namespace ActorQuorum.Server.Tests.Auth;

public sealed class PasswordQueueTests
{
    [Fact]
    public async Task Concurrent_hashes_and_waiting_callers_are_limited()
    {
        var queue = new PasswordQueue();
        using var release = new ManualResetEventSlim();
        var (running, maxRunning) = (0, 0);
        int Work()
        {
            maxRunning = Math.Max(maxRunning, Interlocked.Increment(ref running));
            release.Wait();
            return Interlocked.Decrement(ref running);
        }

        var accepted = Enumerable.Range(0, PasswordQueue.Limit).Select(_ => queue.RunAsync(Work, CancellationToken.None)).ToList();
        var refused = await Should.ThrowAsync<QuorumException>(() => queue.RunAsync(Work, CancellationToken.None));
        refused.Error.ShouldBe(QuorumError.Overloaded);

        release.Set();
        await Task.WhenAll(accepted);
        maxRunning.ShouldBeInRange(1, Math.Max(1, Environment.ProcessorCount / 2));
        (await queue.RunAsync(() => 5, CancellationToken.None)).ShouldBe(5);
    }

    [Fact]
    public async Task A_cancelled_caller_leaves_the_queue()
    {
        var queue = new PasswordQueue();
        using var release = new ManualResetEventSlim();
        var busy = Enumerable.Range(0, PasswordQueue.Limit - 1)
            .Select(_ => queue.RunAsync(() => release.Wait(Timeout.Infinite), CancellationToken.None))
            .ToList();
        for (var i = 0; i < PasswordQueue.Limit * 2; i++)
            await Should.ThrowAsync<OperationCanceledException>(() => queue.RunAsync(() => 1, new CancellationToken(canceled: true)));
        release.Set();
        await Task.WhenAll(busy);
    }
}
