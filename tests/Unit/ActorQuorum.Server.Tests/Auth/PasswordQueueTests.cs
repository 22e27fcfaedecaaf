using ActorQuorum.Server.Auth;

namespace ActorQuorum.Server.Tests.Auth;

public sealed class PasswordQueueTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task Hashes_and_waiting_callers_are_limited_and_a_cancelled_caller_leaves_the_queue()
    {
        var (queue, slots) = (new PasswordQueue(), Math.Max(1, Environment.ProcessorCount / 2));
        using var release = new ManualResetEventSlim();
        using var leave = new CancellationTokenSource();
        var started = 0;
        bool Work() => Interlocked.Increment(ref started) > 0 && release.Wait(Timeout.Infinite);

        var accepted = Enumerable.Range(0, PasswordQueue.Limit).Select(_ => queue.RunAsync(Work, leave.Token)).ToArray();
        var refused = await Should.ThrowAsync<QuorumException>(() => queue.RunAsync(Work, CancellationToken.None));
        refused.Error.ShouldBe(QuorumError.Overloaded);

        await leave.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(Task.WhenAll(accepted[slots..]).InTime());
        var next = queue.RunAsync(() => 5, CancellationToken.None);
        release.Set();

        await Task.WhenAll(accepted[..slots]).InTime();
        (await next.InTime(), started).ShouldBe((5, slots));
    }
}
