using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.StateMachine.Views;
using static ActorQuorum.Tests.Delays;

namespace ActorQuorum.Tests.Locks;

/// <summary>Locks with many waiters, with much data beside them, or on a busy cluster.</summary>
[Trait("Kind", "gate")]
public sealed class BusyLockTests : SimulatedLockTests
{
    [Theory]
    [InlineData(QuorumError.Overloaded, true)]
    [InlineData(QuorumError.Overloaded, false)]
    [InlineData(QuorumError.TimedOut, false)]
    [InlineData(QuorumError.OutcomeUnknown, false)]
    public void A_wait_without_a_limit_outlasts_a_busy_cluster(QuorumError error, bool failsGrant) => Run(async () =>
    {
        Fail(failsGrant ? CommandKind.LeaseGrant : CommandKind.Txn, error);
        var unlimited = Locks.AcquireAsync(Name);
        (await GetErrorAsync(Locks.TryAcquireAsync(Name, TimeSpan.FromSeconds(2)))).ShouldBe(error);
        await PassAsync(20);
        Gateway.BeforeAsync = null;

        (await unlimited).IsHeld.ShouldBeTrue();
    });

    [Fact]
    public void A_wait_without_a_limit_fails_once_an_outage_has_ended_the_lease() => Run(async () =>
    {
        await Locks.AcquireAsync("other");
        Gateway.BeforeAsync = (_, _) => throw new QuorumException(QuorumError.TimedOut, "no response");

        (await GetErrorAsync(Locks.AcquireAsync(Name))).ShouldBe(QuorumError.TimedOut);
    });

    [Fact]
    public void A_burst_of_waiters_has_few_requests_in_flight_and_does_not_delay_a_release() => Run(async () =>
    {
        var held = await Locks.AcquireAsync(Name);
        var joins = 0;
        Gateway.BeforeAsync = (kind, stop) => kind == CommandKind.Txn && ++joins > 0 ? PassAsync(2, stop) : Task.CompletedTask;
        using var extra = new CancellationTokenSource();
        var burst = Enumerable.Range(0, RequestLimiter.DefaultMaxRequests + 10).Select(key => Locks.AcquireAsync($"lock{key}")).ToList();
        var cancelled = Locks.AcquireAsync(Name, extra.Token);
        await PassAsync(0.5);
        extra.Cancel();

        (await held.ReleaseAsync()).ShouldBeTrue();
        (joins, cancelled.IsCanceled).ShouldBe((RequestLimiter.DefaultMaxRequests, true));
        await Task.WhenAll(burst);
    });

    [Theory, AllCombinations]
    public void A_free_lock_beside_much_data_takes_few_small_responses([Values(1, 2)] int slots, [Values(0, 1)] int waitSeconds) =>
        Run(async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 2 * LockQueueCache.MaxScannedKeys).Select(key => Store.PutAsync($"{Name}/{key}", "")));
            var responseBytes = 0;
            Gateway.ChangeResult = result =>
            {
                responseBytes += result.Payload.Length;
                return result;
            };

            for (var slot = 0; slot < slots; slot++)
                (await Locks.TryAcquireSemaphoreAsync(Name, slots, TimeSpan.FromSeconds(waitSeconds))).ShouldNotBeNull();
            (await Locks.TryAcquireSemaphoreAsync(Name, slots)).ShouldBeNull();

            responseBytes.ShouldBeLessThan(slots * 30 * QueuePosition.MaxKeys);
        });

    [Theory]
    [InlineData(QueuePosition.MaxWatchedSlots + 1)]
    [InlineData(QueuePosition.MaxKeys + 1)]
    public void A_distant_waiter_for_a_wide_semaphore_reads_only_nearby_keys_and_gets_any_free_slot(int slots) => Run(async () =>
    {
        await using var rival = new QuorumLocks(Store);
        using var others = new CancellationTokenSource();
        var holders = await Task.WhenAll(new int[slots].Select(_ => rival.AcquireSemaphoreAsync(Name, slots)));
        var responseBytes = 0;
        Gateway.ChangeResult = result =>
        {
            responseBytes += result.Payload.Length;
            return result;
        };
        var (near, nearBytes) = await JoinBehindAsync(QueuePosition.MaxKeys);
        var (far, farBytes) = await JoinBehindAsync(3 * QueuePosition.MaxKeys);
        farBytes.ShouldBeLessThan(nearBytes * 11 / 10);
        Gateway.OpenWatches.ShouldBe(1, "the waiters share the watch of the queue");

        others.Cancel();
        await PassAsync(1);
        await holders[^1].ReleaseAsync();
        await PassAsync(0.5);
        (near.IsCompletedSuccessfully, far.IsCompleted).ShouldBe((true, false));
        await holders[slots / 2].ReleaseAsync();
        (await far).IsHeld.ShouldBeTrue();

        async Task<(Task<QuorumLock> Waiter, int ResponseBytes)> JoinBehindAsync(int waiters)
        {
            for (var i = 0; i < waiters; i++) _ = rival.AcquireSemaphoreAsync(Name, slots, others.Token);
            await PassAsync(0.5);
            responseBytes = 0;
            var waiter = Locks.AcquireSemaphoreAsync(Name, slots);
            await PassAsync(0.5);
            return (waiter, responseBytes);
        }
    });

    [Fact]
    public void A_distant_waiter_for_a_semaphore_is_admitted_when_any_slot_becomes_free() => Run(async () =>
    {
        await using var rival = new QuorumLocks(Store);
        using var others = new CancellationTokenSource();
        var holders = await Task.WhenAll(rival.AcquireSemaphoreAsync(Name, 2), rival.AcquireSemaphoreAsync(Name, 2));
        var ahead = Enumerable.Range(0, QueuePosition.MaxKeys).Select(_ => rival.AcquireSemaphoreAsync(Name, 2, others.Token)).ToList();
        await PassAsync(0.5);
        var last = Locks.AcquireSemaphoreAsync(Name, 2);
        await PassAsync(0.5);
        Gateway.OpenWatches.ShouldBe(3, "it watches its own key and one for each slot");

        others.Cancel();
        await PassAsync(0.5);
        (last.IsCompleted, ahead.TrueForAll(waiter => waiter.IsCanceled)).ShouldBe((false, true));
        await holders[1].ReleaseAsync();

        (await last).IsHeld.ShouldBeTrue();
    });
}
