using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Searches;
using static ActorQuorum.Searches.Readers.VirtualTime;

namespace ActorQuorum.Searches.Clients;

/// <summary>Requests and watches of a lock's user fail in series. It must retry within limits, and leave no key behind.</summary>
internal sealed class LockTroubleSearch(Random random, QuorumStore store, HookedGateway gateway, QuorumLocks locks, string name)
{
    [SearchKind("locktroubles", seeds: 4)]
    public static void Run(ulong seed) => Simulate(seed, async program =>
    {
        for (var round = 0; round < 27; round++)
        {
            var gateway = new HookedGateway(program.Store.Gateway);
            var locks = new QuorumLocks(new(gateway));
            var search = new LockTroubleSearch(program.Random, program.Store, gateway, locks, $"{round}");
            await program.Random.Pick<Func<Task>>(
                search.LoseJoinsAsync, search.LoseJoinsAsync, search.HoldManyAsync, search.FailReleaseAsync, search.FailWaiterAsync,
                search.DelayLeavingAsync, search.RevokeIdleAsync, search.DisposeEarlyAsync, search.TryAsync)();
            await locks.DisposeAsync();
            Assert.Equal(0, await search.CountKeysAsync());
            await PassAsync(0.1);
            var requests = gateway.Requests;
            await PassAsync(2.1);
            Assert.Equal((requests, 0), (gateway.Requests, gateway.OpenWatches));
        }
    });

    private async Task<int> CountKeysAsync() => (await store.RangeAsync(StoreRange.StartingWith($"{name}/"))).Entries.Count;

    /// <summary>A caller makes three attempts while it has time. Quick failures do not use up its time.</summary>
    private async Task LoseJoinsAsync()
    {
        var losses = random.Next(1, 5);
        var isSlow = random.OneIn(2);
        var wait = random.Pick(TimeSpan.FromSeconds(random.Next(2)), TimeSpan.FromMinutes(1), Timeout.InfiniteTimeSpan);
        var error = random.OneIn(4) ? QuorumError.Stopped : QuorumError.OutcomeUnknown;
        var joins = 0;
        gateway.AfterAsync = async (kind, stop) =>
        {
            if (kind != CommandKind.Txn || ++joins > losses) return;
            if (isSlow && joins == 1) await PassAsync(5.1, stop);
            throw new QuorumException(error, "no answer");
        };
        var attempts = error == QuorumError.Stopped || (isSlow && wait.TotalSeconds is 0 or 1) ? 1 : 3;
        Assert.Equal(losses < attempts ? null : error, await WaitForErrorAsync(locks.TryAcquireAsync(name, wait)));
        Assert.Equal((Math.Min(losses + 1, attempts), losses < attempts ? 1 : 0), (joins, await CountKeysAsync()));
    }

    /// <summary>A loss shows at once while there are enough watches, and otherwise with the next renewal.</summary>
    private async Task HoldManyAsync()
    {
        var isSilent = random.OneIn(3);
        var breaks = random.Next(3);
        gateway.BeforeWatchAsync = stop =>
            breaks-- > 0 ? throw new QuorumException(QuorumError.NoLeader, "no leader") : PassAsync(isSilent ? 3600 : 0, stop);
        var count = random.Pick(3, HeldKeys.MaxWatches + 4);
        var requests = Enumerable.Range(0, count).Select(number => locks.AcquireAsync($"{name}/{number}"));
        List<QuorumLock> held = [.. await Task.WhenAll(requests)];
        for (var left = Math.Min(count, 7); left > 0; left--)
        {
            var next = random.Pick(held[^1], random.Pick(held));
            var isWatched = !isSilent && held.Count <= HeldKeys.MaxWatches;
            var isLost = isWatched || random.OneIn(3);
            held.Remove(next);
            if (isLost) await (random.OneIn(2) ? store.DeleteAsync(next.Key.Memory) : (Task)store.PutAsync(next.Key.Memory, ""));
            if (isLost) await WithinAsync(isWatched ? 0.5 : 2.2, () => !next.IsHeld, () => "a loss is not noticed");
            Assert.Equal(!isLost, await next.ReleaseAsync());
            Assert.Throws<InvalidOperationException>(() => { _ = next.ReleaseAsync(); });
            await store.DeleteAsync(next.Key.Memory);
            await PassAsync(0.4);
            Assert.Equal(Math.Min(held.Count, HeldKeys.MaxWatches), gateway.OpenWatches);
            Assert.False((await locks.GetSessionAsync()).IsUsed(next.Key), "the session keeps a key that is gone");
            Assert.All(held, other => Assert.True(other.IsHeld));
        }
    }

    /// <summary>The key goes soon after the outage, and the other locks stay.</summary>
    private async Task FailReleaseAsync()
    {
        var kept = random.OneIn(3) ? null : await locks.AcquireAsync($"{name}/kept");
        var held = await locks.AcquireAsync(name);
        gateway.BeforeAsync = (kind, _) =>
            kind == CommandKind.DeleteRange ? throw new QuorumException(QuorumError.NoLeader, "no leader") : Task.CompletedTask;
        Assert.Equal(QuorumError.NoLeader, await WaitForErrorAsync(held.ReleaseAsync()));
        Assert.Null(await locks.FindHolderAsync(name, default));
        await PassAsync(2 * random.NextDouble());
        gateway.BeforeAsync = null;
        await PassAsync(1.1);
        Assert.Equal((kept is null ? 0 : 1, true), (await CountKeysAsync(), kept?.IsHeld ?? true));
        Assert.InRange(gateway.Requests, 0, 40);
        Assert.NotNull(await locks.TryAcquireAsync(name));
    }

    /// <summary>A waiter keeps its place through temporary errors. After any other, it leaves.</summary>
    private async Task FailWaiterAsync()
    {
        await using var rival = new QuorumLocks(store);
        var held = await rival.AcquireAsync(name);
        var error = random.Pick(QuorumError.NoLeader, QuorumError.Refused);
        gateway.BeforeWatchAsync = _ => throw new QuorumException(error, "no watch");
        var request = random.OneIn(2) ? locks.AcquireAsync(name) : locks.AcquireReadAsync(name);
        await PassAsync(1 + random.NextDouble());
        gateway.BeforeWatchAsync = null;
        Assert.InRange(gateway.Requests, 0, 15);
        Assert.Equal(error == QuorumError.Refused ? 1 : 2, await CountKeysAsync());
        await held.ReleaseAsync();
        Assert.Equal(error == QuorumError.Refused ? error : null, await WaitForErrorAsync(request));
    }

    /// <summary>The lock becomes free while a caller is leaving. It gets the lock unless that takes long, fails, or is cancelled.</summary>
    private async Task DelayLeavingAsync()
    {
        await using var rival = new QuorumLocks(store);
        var held = await rival.AcquireAsync(name);
        using var patience = new CancellationTokenSource();
        var request = locks.TryAcquireAsync(name, TimeSpan.FromSeconds(0.5), patience.Token);
        await PassAsync(0.4);
        var (isSlow, fails, cancels) = (random.OneIn(3), random.OneIn(4), random.OneIn(4));
        gateway.BeforeAsync = async (_, stop) =>
        {
            gateway.BeforeAsync = null;
            await held.ReleaseAsync(stop);
            if (cancels) patience.Cancel();
            await PassAsync(isSlow ? 3 : 0.1, stop);
            if (fails) throw new QuorumException(QuorumError.NoLeader, "no leader");
        };
        await PassAsync(2.3);
        Assert.Equal((true, cancels), (request.IsCompleted, request.IsCanceled));
        var isHolder = !cancels && await request is not null;
        await PassAsync(1.2);
        Assert.Equal((!(isSlow || fails || cancels), isHolder ? 1 : 0), (isHolder, await CountKeysAsync()));
    }

    /// <summary>Data that arrives just before a try's write is no rival. A refused try writes nothing, so it is in nobody's way.</summary>
    private async Task TryAsync()
    {
        var places = random.Next(1, 3);
        var writes = 0;
        gateway.BeforeAsync = (kind, stop) =>
            kind == CommandKind.Txn ? store.PutAsync($"{name}/data{++writes}", "", stop) : Task.CompletedTask;
        for (var place = 0; place < places; place++) Assert.NotNull(await locks.TryAcquireSemaphoreAsync(name, places));
        var earlierWrites = writes;
        Assert.Null(await locks.TryAcquireSemaphoreAsync(name, places));
        Assert.Equal(earlierWrites, writes);
        for (; writes > 0; writes--) await store.DeleteAsync($"{name}/data{writes}");
    }

    /// <summary>The next caller finds out that the lease is gone, and takes a new one.</summary>
    private async Task RevokeIdleAsync()
    {
        var held = await locks.AcquireAsync(name);
        await store.Leases.RevokeAsync(held.LeaseId);
        if (random.OneIn(2)) Assert.False(await held.ReleaseAsync());
        Assert.NotNull(await locks.TryAcquireAsync(name, TimeSpan.FromSeconds(random.Next(2))));
        Assert.InRange(gateway.Requests, 0, 15);
    }

    private async Task DisposeEarlyAsync()
    {
        var fails = random.OneIn(3);
        var delayed = random.Pick(CommandKind.LeaseGrant, CommandKind.Txn);
        gateway.AfterAsync = async (kind, stop) =>
        {
            if (kind == delayed) await PassAsync(0.5, stop);
            if (kind == delayed && fails) throw new QuorumException(QuorumError.OutcomeUnknown, "no answer");
        };
        var request = locks.AcquireAsync(name);
        await PassAsync(0.2);
        await locks.DisposeAsync();
        await Task.WhenAny(request);
        Assert.IsType<ObjectDisposedException>(request.Exception?.InnerException);
    }
}
