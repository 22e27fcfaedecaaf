using ActorQuorum.DistributedLock;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Google.Protobuf;
using Medallion.Threading;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class SharedLockTests
{
    private static readonly QuorumLockOptions s_lasting = new() { TimeToLive = TimeSpan.FromHours(1) };

    [Fact]
    public async Task The_watch_of_a_lock_reports_overwrites_and_deletes_but_no_new_keys()
    {
        await using var served = await ServedNode.StartAsync();
        var first = await served.Store.PutAsync("name/1", "new").InTime();
        await served.Store.PutAsync("name/1", "overwritten").InTime();
        await served.Store.PutAsync("name/2", "new").InTime();
        await served.Store.DeleteAsync("name/1").InTime();

        var request = new StoreWatchRequest(StoreRange.StartingWith("name/").Interval, first) { Kind = WatchKind.Lock };
        var watch = served.Connect().Store.WatchAsync(request, default);

        (await watch.Take(2).Select(changes => changes.Revision).ToListAsync().AsTask().InTime()).ShouldBe([first + 1, first + 3]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_waiter_learns_of_releases_that_cannot_admit_it_only_when_its_own_key_leaves(bool isRemote)
    {
        await using var served = await ServedNode.StartAsync();
        var name = ByteString.CopyFromUtf8("name");
        List<LockWaiter> queue = [];
        while (queue.Count < 8)
        {
            var lease = await served.Store.Leases.GrantAsync(TimeSpan.FromHours(1), id: queue.Count + 1).InTime();
            var key = LockWaiter.CreateKey(name, lease);
            queue.Add(new(name, key, await served.Store.PutAsync(key.ToStringUtf8(), "", lease).InTime()));
        }

        var store = isRemote ? served.Connect().Store : served.Store;
        var start = await served.Store.PutAsync(queue[^1].Key.ToStringUtf8(), "overwritten", lease: queue.Count).InTime();
        await using var watch = store.WatchAsync(queue[^1].WatchQueue(start), default).GetAsyncEnumerator();
        (await watch.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();

        // A watch that is not waiting yet receives a release at once, so try several.
        long? deferred = null;
        Task<bool> next = null!;
        for (var i = 0; deferred is null && i < queue.Count - 2; i++)
        {
            next = watch.MoveNextAsync().AsTask();
            await served.Store.DeleteAsync(queue[i].Key.ToStringUtf8()).InTime();
            await Record.ExceptionAsync(() => next.WaitAsync(TimeSpan.FromMilliseconds(300)));
            if (!next.IsCompleted) deferred = start + 1 + i;
        }

        deferred.ShouldNotBeNull();
        await served.Store.DeleteAsync(queue[^1].Key.ToStringUtf8()).InTime();
        (await next.InTime()).ShouldBeTrue();
        watch.Current.Revision.ShouldBe(deferred.Value);
    }

    /// <summary>After each step, the holders are exactly those of a fair queue.</summary>
    [Theory]
    [Trait("Length", "medium")]
    [InlineData(1, 0)]
    [InlineData(2, 0)]
    [InlineData(3, 2)]
    [InlineData(4, 5)]
    public async Task The_holders_are_the_first_of_the_queue(int seed, int places)
    {
        var random = new Random(seed);
        await using var served = await ServedNode.StartAsync();
        await using var near = new QuorumLocks(served.Store, s_lasting);
        await using var far = new QuorumLocks(served.Connect().Store, s_lasting);
        await served.Store.PutAsync("name/data", "is no candidate").InTime();
        List<(bool IsReader, CancellationTokenSource Leave, Task<QuorumLock> Held)> queue = [];
        for (var step = 0; step < 80; step++)
        {
            if (queue.Count > random.Next(12)) await LeaveAsync(random.Next(queue.Count));
            else Join(random.Next(2) == 0 ? near : far, isReader: places == 0 && random.Next(3) > 0);
            if (random.Next(10) == 0) await served.CompactAsync();
            await Eventually.ShouldBeAsync(
                async () => (await served.Store.RangeAsync(StoreRange.StartingWith("name/"))).Count == queue.Count + 1,
                "the queue is stored");

            var admitted = places > 0 ? places : Math.Max(1, queue.TakeWhile(entry => entry.IsReader).Count());
            await Task.WhenAll(queue.Take(admitted).Select(entry => entry.Held)).InTime();
            queue.Skip(admitted).ShouldAllBe(entry => !entry.Held.IsCompleted, $"step {step}");
        }

        void Join(QuorumLocks locks, bool isReader)
        {
            var leave = new CancellationTokenSource();
            var held = places > 0 ? locks.AcquireSemaphoreAsync("name", places, leave.Token)
                : isReader ? locks.AcquireReadAsync("name", leave.Token)
                : locks.AcquireAsync("name", leave.Token);
            queue.Add((isReader, leave, held));
        }

        async Task LeaveAsync(int place)
        {
            var (_, leave, held) = queue[place];
            queue.RemoveAt(place);
            await leave.CancelAsync();
            if (await Record.ExceptionAsync(() => held.InTime()) is { } error) error.ShouldBeAssignableTo<OperationCanceledException>();
            else await (await held).DisposeAsync();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_of_many_tries_gets_a_free_lock_and_the_others_store_nothing(bool hasOtherKeys)
    {
        await using var served = await ServedNode.StartAsync();
        await using var locks = new QuorumLocks(served.Connect().Store, s_lasting);
        if (hasOtherKeys) await locks.AcquireAsync("name/a");
        var before = await served.Store.PutAsync(hasOtherKeys ? "name/data" : "data", "is no candidate");

        var tries = await Task.WhenAll(Enumerable.Range(0, 64).Select(_ => locks.TryAcquireAsync("name")));

        tries.OfType<QuorumLock>().ShouldHaveSingleItem();
        (await served.Store.PutAsync("after", "")).ShouldBe(before + 2);
    }

    [Fact]
    public async Task DistributedLocks_handles_share_exclude_and_report_their_loss()
    {
        await using var served = await ServedNode.StartAsync();
        await using var locks = new QuorumLocks(served.Connect().Store, s_lasting);
        var provider = new QuorumDistributedLockProvider(locks);
        var (semaphore, shared) = (provider.CreateSemaphore("", 2), provider.CreateReaderWriterLock("shared"));

        IDistributedSynchronizationHandle?[] handles =
            [semaphore.Acquire(), await semaphore.TryAcquireAsync(), shared.AcquireReadLock(), await shared.TryAcquireReadLockAsync()];

        semaphore.TryAcquire().ShouldBeNull();
        shared.TryAcquireWriteLock().ShouldBeNull();
        await Should.ThrowAsync<TimeoutException>(semaphore.AcquireAsync(TimeSpan.FromMilliseconds(50)).AsTask());
        handles.ShouldAllBe(handle => !handle!.HandleLostToken.IsCancellationRequested);
        await served.Store.DeleteAsync(StoreRange.All).InTime();
        await Eventually.ShouldBeAsync(() => handles.All(handle => handle!.HandleLostToken.IsCancellationRequested), "all are lost");
    }
}
