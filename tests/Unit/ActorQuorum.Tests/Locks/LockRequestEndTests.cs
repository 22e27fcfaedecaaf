using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;
using static ActorQuorum.Tests.Delays;

namespace ActorQuorum.Tests.Locks;

/// <summary>However a request for a lock ends, it harms no other lock, and leaves no key, memory or background work behind.</summary>
[Trait("Kind", "gate")]
public sealed class LockRequestEndTests : SimulatedLockTests
{
    [Theory, AllCombinations]
    public void A_try_that_times_out_leaves_nothing_behind([Values(0, 50)] int waitMilliseconds, bool releaseFails) => RunBesideHolder(
        releaseFails, async () => (await Locks.TryAcquireAsync(Name, TimeSpan.FromMilliseconds(waitMilliseconds))).ShouldBeNull());

    [Theory, AllCombinations]
    public void A_rejected_join_leaves_nothing_behind([Values(QuorumError.Refused, QuorumError.NoLeader)] QuorumError error) =>
        RunBesideHolder(releaseFails: true, async () =>
        {
            Fail(CommandKind.Txn, error);
            (await GetErrorAsync(Locks.AcquireAsync(Name))).ShouldBe(error);
        });

    [Theory, AllCombinations]
    public void A_failed_read_of_the_queue_leaves_nothing_behind(bool releaseFails) => RunBesideHolder(releaseFails, async () =>
    {
        // With this many other keys, the join does not reveal the waiter's position.
        for (var i = 0; i < QueuePosition.MaxKeys; i++) await Store.PutAsync($"{Name}/data{i}", "");
        Fail(CommandKind.Range, QuorumError.TimedOut);
        (await GetErrorAsync(Locks.TryAcquireReadAsync(Name, TimeSpan.FromSeconds(0.01)))).ShouldBe(QuorumError.TimedOut);
    });

    [Theory, AllCombinations]
    public void A_cancelled_wait_leaves_nothing_behind(bool cancelsFirst, bool losesKey, bool releaseFails) =>
        RunBesideHolder(releaseFails, async () =>
        {
            using var caller = new CancellationTokenSource();
            if (cancelsFirst) caller.Cancel();
            var request = Locks.AcquireAsync(Name, caller.Token);
            await PassAsync(0.1);
            var waiters = (await Store.RangeAsync(StoreRange.StartingWith(Name))).Entries.OrderBy(key => key.CreateRevision).Skip(1);
            foreach (var waiter in losesKey ? waiters : []) await Store.DeleteAsync(waiter.Key);
            await PassAsync(0.2);
            caller.Cancel();
            (await Assert.ThrowsAnyAsync<OperationCanceledException>(() => request)).CancellationToken.ShouldBe(caller.Token);
        });

    [Theory, AllCombinations]
    public void Simultaneous_tries_fill_the_free_slots_and_the_losers_create_no_key(
        [Values(1, 3, 9)] int slots, bool areReaders, bool hasData) => Run(async () =>
    {
        const int Callers = 4;
        var taken = areReaders || slots == 9 ? 0 : slots - 1;
        for (var slot = 0; slot < taken; slot++) await Locks.AcquireSemaphoreAsync(Name, slots);
        var revision = await Store.PutAsync(hasData ? $"{Name}/data" : "other", "");
        var writes = 0;
        Gateway.BeforeAsync = async (kind, _) => writes += kind == CommandKind.Txn ? 1 : 0;

        var results = await Task.WhenAll(Enumerable.Range(0, Callers)
            .Select(_ => areReaders ? Locks.TryAcquireReadAsync(Name) : Locks.TryAcquireSemaphoreAsync(Name, slots)));

        var winners = areReaders ? Callers : Math.Min(Callers, slots - taken);
        results.Count(held => held is not null).ShouldBe(winners);
        writes.ShouldBeInRange(winners, Callers);
        (await Store.PutAsync("other", "")).ShouldBe(revision + winners + 1);
    });

    [Theory, AllCombinations]
    public void Failed_releases_share_one_cleanup_that_ends_with_the_lease(bool disposes) => Run(async () =>
    {
        var held = await Task.WhenAll(Enumerable.Range(0, 4).Select(number => Locks.AcquireAsync($"{Name}/{number}")));
        var keyListings = 0;
        Gateway.BeforeAsync = async (kind, stop) =>
        {
            if (kind == CommandKind.DeleteRange) throw new QuorumException(QuorumError.NoLeader, "no leader");
            if (kind != CommandKind.LeaseTimeToLive) return;

            keyListings++;
            await PassAsync(0.5, stop);
        };
        foreach (var released in held.Skip(1)) await released.DisposeAsync();
        await PassAsync(0.1);
        if (disposes) await Locks.DisposeAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(0.2), Scheduler.Time);
        else await (await Locks.GetSessionAsync()).Lease.LoseAsync("lost");
        await PassAsync(1);
        keyListings.ShouldBe(1);
    });

    [Theory, AllCombinations]
    public void An_overwritten_key_is_lost_unless_it_keeps_its_lease(bool keepsLease, bool isWatched) => Run(async () =>
    {
        var held = await Locks.AcquireAsync(Name);
        await PassAsync(isWatched ? 0.1 : 0);
        await Store.PutAsync(held.Key.Memory, "new", keepsLease ? held.LeaseId : 0);
        await PassAsync(0.1);
        held.Lost.IsCancellationRequested.ShouldBe(!keepsLease);
        (await held.ReleaseAsync()).ShouldBe(keepsLease);

        var requests = Gateway.Requests;
        await held.DisposeAsync();
        await PassAsync(0.1);
        Gateway.Requests.ShouldBe(requests, "a released lock sends nothing more");
    });

    [Theory, AllCombinations]
    public void A_caller_whose_lease_is_lost_during_the_join_continues_with_a_new_lease([Values(0, 1)] int waitSeconds) => Run(async () =>
    {
        var lease = (await Locks.GetSessionAsync()).Lease;
        var deletes = 0;
        Gateway.AfterAsync = async (kind, stop) =>
        {
            if (kind == CommandKind.DeleteRange) deletes++;
            if (kind != CommandKind.Txn || !lease.IsValid) return;

            await lease.LoseAsync("lost");
            await Store.Leases.RevokeAsync(lease.Id, stop);
        };
        (await Locks.TryAcquireAsync(Name, TimeSpan.FromSeconds(waitSeconds))).ShouldNotBeNull().IsHeld.ShouldBeTrue();
        deletes.ShouldBe(0, "the keys of a lost lease need no delete");
    });

    [Theory, AllCombinations]
    public void Only_the_first_key_of_a_command_is_named_like_etcdctls(bool isCommand, bool namesHolder) => Run(async () =>
    {
        var options = namesHolder ? new() { Holder = "holder" } : new QuorumLockOptions();
        await using var locks = new QuorumLocks(Store, options with { CliOverrides = isCommand ? (TimeSpan.FromSeconds(10), null) : null });
        for (var number = 1; number <= 2; number++)
        {
            await using var held = await locks.AcquireAsync(Name);
            (held.Key.ToStringUtf8() == $"{Name}/{held.LeaseId:x}").ShouldBe(isCommand && number == 1);
            $"{(await Store.GetAsync(held.Key.Memory))!.Value}".ShouldBe(namesHolder ? "holder" : Scheduler.ProcessName);
        }
    });

    [Theory, AllCombinations]
    public void A_candidate_that_joins_again_keeps_its_position_unless_its_key_was_deleted(bool hasData, bool hasValue) => Run(async () =>
    {
        using var queue = new LockQueue(Store);
        var election = ByteString.CopyFromUtf8(Name);
        var lease = await Store.Leases.GrantAsync(TimeSpan.FromSeconds(10));
        var key = LockWaiter.CreateKey(election, lease);
        if (hasData) await Store.PutAsync($"{Name}/data", "");
        var first = await queue.JoinAsync(election, key, lease, ByteString.Empty, LockSharing.Exclusive, isPatient: false, default);
        var value = hasValue ? election : ByteString.Empty;
        var again = await queue.JoinAsync(election, key, lease, value, LockSharing.Exclusive, isPatient: false, default);
        (again.Waiter, again.HasOtherValue, again.Position).ShouldBe((first.Waiter, hasValue, null));
        (await queue.WaitAsync(again, default)).ShouldNotBeNull();

        await Store.DeleteAsync(key.Memory);
        await queue.JoinAsync(election, key, lease, value, LockSharing.Exclusive, isPatient: false, default);
        (await queue.WaitAsync(again, default)).ShouldBeNull();
    });

    /// <summary>A failed release revokes the lease only if the session remembers no other key, so that reveals a leaked request.</summary>
    private void RunBesideHolder(bool releaseFails, Func<Task> request) => Run(async () =>
    {
        var held = await Locks.AcquireAsync(Name);
        await request();
        Gateway.BeforeAsync = null;
        await PassAsync(0.1);
        held.IsHeld.ShouldBeTrue();

        if (releaseFails) Fail(CommandKind.DeleteRange, QuorumError.NoLeader);
        await held.DisposeAsync();
        await PassAsync(releaseFails ? 0.1 : 3.5);
        ((await Store.Leases.GetAsync(held.LeaseId))?.Keys.Count).ShouldBe(releaseFails ? null : 0);
    });
}
