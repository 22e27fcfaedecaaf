using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Locks;
using ActorQuorum.Tests.Models;
using Google.Protobuf;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// A caller waits for a lock, a read lock, a semaphore or an election. Each watch that it starts is overtaken by a compaction or fails,
/// and the holder's or the caller's lease may expire. The caller must keep its position, and be admitted exactly when the holder is gone.
/// </summary>
internal sealed class InterruptedWaits(Random random, QuorumStore store, string name, InterruptedWaits.WaitKind kind)
{
    private const int ShortTtlSeconds = 3;

    private readonly HookedGateway _gateway = new(store.Gateway);
    private readonly ByteString _name = ByteString.CopyFromUtf8(name);
    private readonly List<string> _events = [$"wait for {kind}"];
    private readonly Expiry _expiry = random.Pick(Expiry.None, Expiry.None, Expiry.OfHolder, Expiry.OfWaiter);
    private int _faultsLeft = random.Next(1, 5);
    private ByteString _holderKey = ByteString.Empty;

    internal enum WaitKind { Lock, ReadLock, Semaphore, Election }

    private enum Expiry { None, OfHolder, OfWaiter }

    [PropertyTest("interrupted-waits", seeds: 2)]
    public static void A_waiter_is_admitted_exactly_when_the_holder_is_gone_despite_compaction_and_expiry(ulong seed) =>
        Simulate(seed, async program =>
        {
            for (var round = 0; round < 32; round++)
                await new InterruptedWaits(program.Random, program.Store, $"{round}", (WaitKind)(round % 4)).RunAsync();
        });

    private static TimeSpan GetTtl(bool expires) => TimeSpan.FromSeconds(expires ? ShortTtlSeconds : 3600);

    private async Task RunAsync()
    {
        _events.Add($"lease expiry: {_expiry}");
        _holderKey = (await JoinAsync(await store.Leases.GrantAsync(GetTtl(_expiry == Expiry.OfHolder)))).Waiter.Key;
        _gateway.BeforeWatchAsync = InterruptAsync;
        await using var locks = new QuorumLocks(new(_gateway), new() { TimeToLive = GetTtl(_expiry == Expiry.OfWaiter) });
        var wait = WaitAsync(locks);
        if (_expiry == Expiry.OfWaiter) await FailRenewalsAsync();
        await PassAsync(_expiry == Expiry.OfHolder ? ShortTtlSeconds + 1 : 1);
        if (_expiry != Expiry.OfHolder) await RemoveHolderAsync();
        await Task.WhenAny(wait, PassAsync(5));
        Check.That(wait.IsCompleted, "the wait ends once the holder is gone", _events);
        await wait;
    }

    private Task<JoinedWaiter> JoinAsync(long lease) =>
        new LockQueue(store).JoinAsync(
            _name, LockWaiter.CreateKey(_name, lease), lease, ByteString.Empty, LockSharing.Exclusive, isPatient: false, default);

    private async Task WaitAsync(QuorumLocks locks)
    {
        var joins = 0;
        _gateway.AfterAsync = async (command, _) => joins += command == CommandKind.Txn ? 1 : 0;
        var request = kind switch
        {
            WaitKind.Lock => locks.AcquireAsync(name),
            WaitKind.ReadLock => locks.AcquireReadAsync(name),
            WaitKind.Semaphore => locks.AcquireSemaphoreAsync(name, 2),
            _ => CampaignAsync(),
        };
        await Task.WhenAny(request);
        Check.That(request.IsCompletedSuccessfully, "the wait outlasts the faults", (request.Exception?.InnerException, _events));
        Check.That(await store.GetAsync(_holderKey.Memory) is null, "no waiter is admitted beside the holder", _events);
        Check.That(joins <= 1 || _expiry == Expiry.OfWaiter, "a waiter keeps its position while its lease lives", (joins, _events));
    }

    /// <summary>Does what a client of etcd's election API does: it retries an error, and joins again when its key has expired.</summary>
    private async Task CampaignAsync()
    {
        var joined = await JoinAsync(await store.Leases.GrantAsync(GetTtl(_expiry == Expiry.OfWaiter)));
        while (true)
        {
            var wait = new LockQueue(new(_gateway)).WaitAsync(joined with { Position = null }, default);
            if (await WaitForErrorAsync(wait) is not null) continue;
            if (await wait is not null) return;

            Check.That(await store.GetAsync(joined.Waiter.Key.Memory) is null, "a candidate loses only with its key", _events);
            joined = await JoinAsync(await store.Leases.GrantAsync(GetTtl(expires: false)));
        }
    }

    private async Task FailRenewalsAsync()
    {
        _gateway.BeforeAsync = (command, _) =>
            command == CommandKind.LeaseKeepAlive ? throw new QuorumException(QuorumError.NoLeader, "no leader") : Task.CompletedTask;
        await PassAsync(ShortTtlSeconds + 1);
        _gateway.BeforeAsync = null;
    }

    /// <summary>Runs between the waiter's read of the queue and the start of its watch, which is when a compaction hurts.</summary>
    private async Task InterruptAsync(CancellationToken _)
    {
        if (_faultsLeft-- <= 0) return;
        if (random.OneIn(4))
        {
            _events.Add("the watch fails");
            throw new QuorumException(QuorumError.NoLeader, "no leader");
        }

        if (_expiry == Expiry.None && random.OneIn(4)) await RemoveHolderAsync();
        if (_expiry != Expiry.None && random.OneIn(4)) await PassAsync(ShortTtlSeconds + 0.5, CancellationToken.None);
        _events.Add("a compaction overtakes the watch");
        await store.PutAsync("other", "", CancellationToken.None);
        var revision = await store.PutAsync("other", "", CancellationToken.None);
        await store.Gateway.ProposeAsync(new(CommandKind.Compact, new CompactionRequest { Revision = revision }), CancellationToken.None);
    }

    private async Task RemoveHolderAsync()
    {
        _events.Add("the holder leaves");
        await store.DeleteAsync(_holderKey.Memory);
    }
}
