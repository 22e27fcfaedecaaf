using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Models;
using Google.Protobuf;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// The callers of one process take a lock again and again, among etcd clients that reuse their keys. The process's watches lag, break and
/// are overtaken by compactions, and any waiter may leave the queue. The store's history then decides whether each admission was justified.
/// </summary>
internal sealed class LockHandovers(Random random, QuorumStore store, string name, long[] leases)
{
    private const int Steps = 150;

    private readonly List<string> _events = [];
    private readonly List<Caller> _callers = [];

    // The model: every key that has been in the queue, in the order of joining.
    private readonly List<QueueKey> _history = [];

    [PropertyTest("lock-handovers", seeds: 3)]
    public static void A_waiter_is_admitted_exactly_when_the_waiters_ahead_have_left(ulong seed) => Simulate(seed, async program =>
    {
        var leases = new long[program.Random.Pick(2, 14)];
        for (var i = 0; i < leases.Length; i++) leases[i] = await program.Store.Leases.GrantAsync(TimeSpan.FromHours(1));
        for (var round = 0; round < 6; round++) await new LockHandovers(program.Random, program.Store, $"{round}", leases).RunAsync();
    });

    private IEnumerable<QueueKey> Queue => _history.Where(key => key.LeftAt is null);

    private async Task RunAsync()
    {
        var gateway = new UnreliableWatches(store.Gateway, random, _events);
        await using var locks = new QuorumLocks(new(gateway), new() { TimeToLive = TimeSpan.FromHours(1) });
        var maxKeys = random.Pick(3, 6, 2 * leases.Length);
        var hasSharedLocks = random.OneIn(2);
        for (var step = 0; step < Steps; step++)
        {
            var grows = random.Next(maxKeys + 1) >= Queue.Count();
            if (grows) await (random.OneIn(2) ? AddRivalAsync() : AddCallerAsync(locks, hasSharedLocks));
            else await RemoveAsync(random.OneIn(2) ? Queue.First() : random.Pick(Queue.ToList()));
            if (random.OneIn(8)) await CompactAsync();
            await ObserveAsync();
            if (random.OneIn(20)) await CheckProgressAsync(gateway);
        }

        await CheckProgressAsync(gateway);
        foreach (var caller in _callers.ToList()) await EndAsync(caller);
    }

    private async Task AddRivalAsync()
    {
        var lease = random.Pick(leases);
        await store.PutAsync($"{name}/{lease:x}", "", lease);
    }

    private async Task AddCallerAsync(QuorumLocks locks, bool hasSharedLocks)
    {
        var sharing = hasSharedLocks ? random.Pick(LockSharing.Exclusive, LockSharing.AmongReaders, new(3, false)) : LockSharing.Exclusive;
        var cancel = new CancellationTokenSource();
        var request = locks.Acquirer.AcquireAsync(name, ByteString.CopyFromUtf8(name), sharing, Timeout.InfiniteTimeSpan, cancel.Token);
        _callers.Add(new(sharing, request, cancel));
        await PassAsync(0.05);
    }

    /// <summary>Deletes a key, as an operator or a revoke would. Usually, a caller releases its lock or cancels its wait instead.</summary>
    private async Task RemoveAsync(QueueKey key)
    {
        var isRival = leases.Contains(key.Lease);
        if (isRival || _callers.Count == 0 || random.OneIn(4)) await store.DeleteAsync(key.Key);
        else await EndAsync(_callers.Find(caller => caller.Held?.FencingToken == key.JoinedAt) ?? random.Pick(_callers));
    }

    private async Task EndAsync(Caller caller)
    {
        _callers.Remove(caller);
        caller.Cancel.Cancel();
        await Task.WhenAny(caller.Request);
        if (caller.Held is { } held) await held.DisposeAsync();
        caller.Cancel.Dispose();
        await PassAsync(0.05);
    }

    private async Task CompactAsync()
    {
        await store.PutAsync("other", "");
        var revision = await store.PutAsync("other", "");
        await store.Gateway.ProposeAsync(new(CommandKind.Compact, new CompactionRequest { Revision = revision }), default);
        _events.Add($"compaction at {revision}");
    }

    /// <summary>Updates the model from the store, and checks every caller that was admitted before that read.</summary>
    private async Task ObserveAsync()
    {
        await PassAsync(0.02);
        var holders = _callers.Where(caller => caller.Held is not null).ToList();
        var page = await store.RangeAsync(StoreRange.StartingWith($"{name}/"));
        var entries = page.Entries.OrderBy(entry => entry.CreateRevision).ToList();
        foreach (var key in Queue.Where(key => !entries.Exists(entry => entry.CreateRevision == key.JoinedAt)))
        {
            key.LeftAt = page.Revision;
            _events.Add($"the waiter from {key.JoinedAt} has left at {page.Revision}");
        }

        foreach (var entry in entries.Where(entry => !_history.Exists(key => key.JoinedAt == entry.CreateRevision)))
        {
            _history.Add(new($"{entry.Key}", entry.Lease, entry.CreateRevision));
            _events.Add($"{entry.Key} joins at {entry.CreateRevision}");
        }

        foreach (var holder in holders)
        {
            var own = _history.Single(key => key.JoinedAt == holder.Held!.FencingToken);
            Check.That(
                WasAdmissible(own, holder.Sharing), "a waiter is admitted only if its key has outlived those that block it",
                (own.JoinedAt, holder.Sharing, _events.TakeLast(20).ToList()));
        }
    }

    /// <summary>Whether a key has a free slot now, or had one just before it left the queue.</summary>
    private bool WasAdmissible(QueueKey own, LockSharing sharing)
    {
        var ahead = _history.Where(key => key.JoinedAt < own.JoinedAt && (key.LeftAt is null || key.LeftAt > own.LeftAt));
        return sharing.CountFreeSlots([.. ahead.Select(key => ByteString.CopyFromUtf8(key.Key)).Where(sharing.IsBlockedBy)]) > 0;
    }

    private async Task CheckProgressAsync(UnreliableWatches gateway)
    {
        gateway.IsHealthy = true;
        await PassAsync(5);
        await ObserveAsync();
        gateway.IsHealthy = false;
        var ownKeys = Queue.Where(key => !leases.Contains(key.Lease)).ToList();
        var waiting = ownKeys.FindAll(key => !_callers.Exists(caller => caller.Held?.FencingToken == key.JoinedAt));
        Check.Equal(_callers.Count(caller => !caller.Request.IsCompleted), waiting.Count);
        foreach (var key in waiting)
        {
            var bytes = ByteString.CopyFromUtf8(key.Key).Span.ToArray();
            var sharing = new LockSharing(LockWaiterKey.GetMaxHolders(bytes), LockWaiterKey.IsReader(bytes));
            Check.That(!WasAdmissible(key, sharing), "nobody waits for a free slot", (key.JoinedAt, _events.TakeLast(20).ToList()));
        }
    }

    private sealed record QueueKey(string Key, long Lease, long JoinedAt)
    {
        public long? LeftAt { get; set; }
    }

    private sealed record Caller(LockSharing Sharing, Task<QuorumLock?> Request, CancellationTokenSource Cancel)
    {
        public QuorumLock? Held => Request.IsCompletedSuccessfully ? Request.Result : null;
    }

    /// <summary>Serves watches like a member that lags, and whose connection breaks.</summary>
    private sealed class UnreliableWatches(IStoreGateway inner, Random random, List<string> events) : IStoreGateway
    {
        public bool IsHealthy { get; set; }

        public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
            inner.ProposeAsync(command, cancellationToken);

        public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
            inner.QueryAsync(query, consistency, cancellationToken);

        public async IAsyncEnumerable<StoreChanges> WatchAsync(
            StoreWatchRequest watch, [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            await LagAsync(cancellationToken);
            await foreach (var changes in inner.WatchAsync(watch, cancellationToken))
            {
                await LagAsync(cancellationToken);
                if (!IsHealthy && random.OneIn(20))
                {
                    events.Add($"a watch breaks before {changes.Revision}");
                    throw new QuorumException(QuorumError.NoLeader, "no leader");
                }

                yield return changes;
            }
        }

        private Task LagAsync(CancellationToken stop) =>
            IsHealthy || !random.OneIn(5) ? Task.CompletedTask : PassAsync(random.NextDouble() * 0.6, stop);
    }
}
