using ActorQuorum.Commands;
using ActorQuorum.Locks;
using static ActorQuorum.Tests.Delays;

namespace ActorQuorum.Tests.Locks;

/// <summary>Requests and watches of a lock fail repeatedly. The lock must retry within limits, and leave no key behind.</summary>
[Trait("Kind", "gate")]
public sealed class LockRetryTests : SimulatedLockTests
{
    [Theory]
    [InlineData(QuorumError.OutcomeUnknown, 2, false, 0, 3, true)]
    [InlineData(QuorumError.OutcomeUnknown, 3, false, 1, 3, false)]
    [InlineData(QuorumError.OutcomeUnknown, 1, true, 1, 1, false)]
    [InlineData(QuorumError.OutcomeUnknown, 1, true, 60_000, 2, true)]
    [InlineData(QuorumError.OutcomeUnknown, 1, true, Timeout.Infinite, 2, true)]
    [InlineData(QuorumError.Stopped, 1, false, 60_000, 1, false)]
    public void A_join_with_an_unknown_outcome_gets_three_attempts_while_the_caller_has_time(
        QuorumError error, int lostResponses, bool isFirstSlow, int waitMilliseconds, int attempts, bool succeeds) => RunClean(async () =>
    {
        var joins = 0;
        Gateway.AfterAsync = async (kind, stop) =>
        {
            if (kind != CommandKind.Txn || ++joins > lostResponses) return;
            if (isFirstSlow && joins == 1) await PassAsync(5.1, stop);
            throw new QuorumException(error, "no response");
        };
        (await GetErrorAsync(Locks.TryAcquireAsync(Name, TimeSpan.FromMilliseconds(waitMilliseconds)))).ShouldBe(succeeds ? null : error);
        (joins, await CountKeysAsync()).ShouldBe((attempts, succeeds ? 1 : 0));
    });

    [Theory, AllCombinations]
    public void A_lost_key_is_noticed_by_its_watch_or_else_by_the_next_renewal(bool holdsMany, bool watchesHang) => RunClean(async () =>
    {
        var failures = 2;
        Gateway.BeforeWatchAsync = stop =>
            failures-- > 0 ? throw new QuorumException(QuorumError.NoLeader, "no leader") : PassAsync(watchesHang ? 3600 : 0, stop);
        var count = holdsMany ? HeldKeyMonitor.MaxWatches + 4 : 3;
        List<QuorumLock> held = [.. await Task.WhenAll(Enumerable.Range(0, count).Select(key => Locks.AcquireAsync($"{Name}/{key}")))];
        for (var step = 0; step < Math.Min(count, 7); step++)
        {
            var next = step % 2 == 0 ? held[^1] : held[0];
            var isWatched = !watchesHang && held.Count <= HeldKeyMonitor.MaxWatches;
            var isLost = isWatched || step % 3 == 0;
            held.Remove(next);
            if (isLost) await (step % 2 == 0 ? Store.DeleteAsync(next.Key.Memory) : (Task)Store.PutAsync(next.Key.Memory, ""));
            if (isLost) await PassAsync(isWatched ? 0.5 : 2.2);
            next.IsHeld.ShouldBe(!isLost);
            (await next.ReleaseAsync()).ShouldBe(!isLost);
            Assert.Throws<InvalidOperationException>(() => { _ = next.ReleaseAsync(); });
            await Store.DeleteAsync(next.Key.Memory);
            await PassAsync(0.4);
            Gateway.OpenWatches.ShouldBe(Math.Min(held.Count, HeldKeyMonitor.MaxWatches));
            (await Locks.GetSessionAsync()).IsUsed(next.Key).ShouldBeFalse();
            held.ShouldAllBe(other => other.IsHeld);
        }
    });

    [Theory, AllCombinations]
    public void The_key_of_a_failed_release_is_deleted_soon_after_the_outage(bool holdsAnother) => RunClean(async () =>
    {
        var other = holdsAnother ? await Locks.AcquireAsync($"{Name}/other") : null;
        var held = await Locks.AcquireAsync(Name);
        Fail(CommandKind.DeleteRange, QuorumError.NoLeader);
        (await GetErrorAsync(held.ReleaseAsync())).ShouldBe(QuorumError.NoLeader);
        (await Locks.FindHolderAsync(Name, default)).ShouldBeNull();
        await PassAsync(1.5);
        Gateway.BeforeAsync = null;
        await PassAsync(1.1);
        (await CountKeysAsync(), other?.IsHeld ?? true).ShouldBe((holdsAnother ? 1 : 0, true));
        Gateway.Requests.ShouldBeLessThanOrEqualTo(40);
        (await Locks.TryAcquireAsync(Name)).ShouldNotBeNull();
    });

    [Theory, AllCombinations]
    public void A_waiter_keeps_its_position_only_through_temporary_errors(bool isTemporary, bool isReader) => RunClean(async () =>
    {
        await using var rival = new QuorumLocks(Store);
        var held = await rival.AcquireAsync(Name);
        Gateway.BeforeWatchAsync = _ => throw new QuorumException(isTemporary ? QuorumError.NoLeader : QuorumError.Refused, "no watch");
        var request = isReader ? Locks.AcquireReadAsync(Name) : Locks.AcquireAsync(Name);
        await PassAsync(1.5);
        Gateway.BeforeWatchAsync = null;
        Gateway.Requests.ShouldBeLessThanOrEqualTo(15);
        (await CountKeysAsync()).ShouldBe(isTemporary ? 2 : 1);
        await held.ReleaseAsync();
        (await GetErrorAsync(request)).ShouldBe(isTemporary ? null : QuorumError.Refused);
    });

    [Theory, AllCombinations]
    public void A_lock_that_becomes_free_while_a_waiter_leaves_is_taken_unless_leaving_goes_wrong(bool isSlow, bool fails, bool cancels) =>
        RunClean(async () =>
        {
            await using var rival = new QuorumLocks(Store);
            var held = await rival.AcquireAsync(Name);
            using var caller = new CancellationTokenSource();
            var request = Locks.TryAcquireAsync(Name, TimeSpan.FromSeconds(0.5), caller.Token);
            await PassAsync(0.4);
            Gateway.BeforeAsync = async (_, stop) =>
            {
                Gateway.BeforeAsync = null;
                await held.ReleaseAsync(stop);
                if (cancels) caller.Cancel();
                await PassAsync(isSlow ? 3 : 0.1, stop);
                if (fails) throw new QuorumException(QuorumError.NoLeader, "no leader");
            };
            await PassAsync(2.3);
            (request.IsCompleted, request.IsCanceled).ShouldBe((true, cancels));
            var isHolder = !cancels && await request is not null;
            await PassAsync(1.2);
            (isHolder, await CountKeysAsync()).ShouldBe((!(isSlow || fails || cancels), isHolder ? 1 : 0));
        });

    [Theory, AllCombinations]
    public void Data_that_arrives_just_before_a_try_takes_no_slot([Values(1, 2)] int slots) => Run(async () =>
    {
        var writes = 0;
        Gateway.BeforeAsync = (kind, stop) =>
            kind == CommandKind.Txn ? Store.PutAsync($"{Name}/data{++writes}", "", stop) : Task.CompletedTask;
        for (var slot = 0; slot < slots; slot++) (await Locks.TryAcquireSemaphoreAsync(Name, slots)).ShouldNotBeNull();
        var earlierWrites = writes;
        (await Locks.TryAcquireSemaphoreAsync(Name, slots)).ShouldBeNull();
        writes.ShouldBe(earlierWrites, "a rejected try writes nothing");
    });

    [Theory, AllCombinations]
    public void The_next_caller_replaces_a_revoked_lease(bool releases, [Values(0, 1)] int waitSeconds) => RunClean(async () =>
    {
        var held = await Locks.AcquireAsync(Name);
        await Store.Leases.RevokeAsync(held.LeaseId);
        if (releases) (await held.ReleaseAsync()).ShouldBeFalse();
        (await Locks.TryAcquireAsync(Name, TimeSpan.FromSeconds(waitSeconds))).ShouldNotBeNull();
        Gateway.Requests.ShouldBeLessThanOrEqualTo(15);
    });

    [Theory, AllCombinations]
    public void Disposal_ends_a_request_that_waits_for_its_lease_or_its_key(bool waitsForLease, bool fails) => RunClean(async () =>
    {
        var delayed = waitsForLease ? CommandKind.LeaseGrant : CommandKind.Txn;
        Gateway.AfterAsync = async (kind, stop) =>
        {
            if (kind == delayed) await PassAsync(0.5, stop);
            if (kind == delayed && fails) throw new QuorumException(QuorumError.OutcomeUnknown, "no response");
        };
        var request = Locks.AcquireAsync(Name);
        await PassAsync(0.2);
        await Locks.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => request);
    });

    /// <summary>Also checks that disposal leaves no key, watch or background request.</summary>
    private void RunClean(Func<Task> test) => Run(async () =>
    {
        await test();
        await Locks.DisposeAsync();
        (await CountKeysAsync()).ShouldBe(0);
        await PassAsync(0.1);
        var requests = Gateway.Requests;
        await PassAsync(2.1);
        (Gateway.Requests, Gateway.OpenWatches).ShouldBe((requests, 0));
    });
}
