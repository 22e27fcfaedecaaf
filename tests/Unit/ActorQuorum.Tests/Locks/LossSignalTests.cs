using ActorQuorum.Commands;
using ActorQuorum.Locks;

namespace ActorQuorum.Tests.Locks;

/// <summary>Real threads tell the holders about a lost lease here, so the tests rely only on the order of events.</summary>
[Trait("Kind", "gate")]
public sealed class LossSignalTests
{
    private static readonly QuorumLockOptions s_options = new() { TimeToLive = TimeSpan.FromHours(1) };

    [Theory, AllCombinations]
    public async Task Every_holder_is_cancelled_before_the_lease_is_revoked([Values(1, 200)] int count)
    {
        var holders = Enumerable.Range(0, count).Select(_ => new CancellationTokenSource()).ToList();
        int? uncancelled = null;
        using (var locks = new QuorumLocks(new(new FakeLeaseGateway(Respond)), s_options))
        {
            var lease = (await locks.GetSessionAsync()).Lease;
            foreach (var holder in holders) lease.CancelWhenLost(holder);
        }

        uncancelled.ShouldBe(0);

        bool Respond(CommandKind kind, bool avoidsPool)
        {
            if (kind == CommandKind.LeaseRevoke) uncancelled = holders.Count(holder => !holder.IsCancellationRequested);
            return true;
        }
    }

    [Fact]
    public async Task Callbacks_need_no_thread_pool_and_one_that_blocks_delays_no_other()
    {
        using var locks = new QuorumLocks(new(new FakeLeaseGateway((_, _) => true)), s_options);
        var lease = (await locks.GetSessionAsync()).Lease;
        TaskCompletionSource<bool>[] usedPool = [new(), new(), new()];
        var allCalled = Task.WhenAll(usedPool.Select(next => next.Task));
        foreach (var called in usedPool)
        {
            var holder = new CancellationTokenSource();
            holder.Token.Register(() =>
            {
                called.SetResult(Thread.CurrentThread.IsThreadPoolThread);
                if (!Thread.CurrentThread.IsThreadPoolThread) SpinWait.SpinUntil(() => allCalled.IsCompleted);
            });
            lease.CancelWhenLost(holder);
        }

        using var immediate = new CancellationTokenSource();
        lease.SignalNow(immediate);
        immediate.IsCancellationRequested.ShouldBeTrue();
        _ = lease.LoseAsync("revoked");
        (await allCalled).ShouldBe([false, false, false]);
    }
}
