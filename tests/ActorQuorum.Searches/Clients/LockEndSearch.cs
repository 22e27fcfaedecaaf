using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Searches;
using Google.Protobuf;
using static ActorQuorum.Searches.Readers.VirtualTime;

namespace ActorQuorum.Searches.Clients;

/// <summary>However a request for a lock ends, it harms no other lock, and leaves no key, memory or background work behind.</summary>
internal sealed class LockEndSearch(Random random, QuorumStore store, HookedGateway gateway, QuorumLocks locks, string name)
{
    [SearchKind("lockends", seeds: 3)]
    public static void Run(ulong seed) => Simulate(seed, async program =>
    {
        for (var round = 0; round < 36; round++)
        {
            var gateway = new HookedGateway(program.Store.Gateway);
            await using var locks = new QuorumLocks(new(gateway));
            var search = new LockEndSearch(program.Random, program.Store, gateway, locks, $"{round}");
            await program.Random.Pick<Func<Task>>(
                search.EndRequestsAsync, search.EndRequestsAsync, search.CrowdAsync, search.CrowdAsync, search.CleanUpAsync,
                search.ReleaseEarlyAsync, search.LoseWhileJoiningAsync, search.RunCommandAsync, search.CampaignAsync)();
        }
    });

    private void Fail(CommandKind failing, QuorumError error) =>
        gateway.BeforeAsync = (kind, _) => kind == failing ? throw new QuorumException(error, "failed") : Task.CompletedTask;

    private async Task EndRequestsAsync()
    {
        var held = await locks.AcquireAsync(name);
        for (var left = random.Next(1, 4); left > 0; left--)
            await random.Pick<Func<Task>>(TryInVainAsync, RefuseJoinAsync, CancelAsync, FailPositionAsync)();
        Assert.True(held.IsHeld);

        // Only a failure starts a cleanup. It ends the lease if the session remembers no other key.
        var fails = random.OneIn(2);
        if (fails) Fail(CommandKind.DeleteRange, QuorumError.NoLeader);
        await held.DisposeAsync();
        await PassAsync(fails ? 0.1 : 3.5);
        Assert.Equal(fails ? null : 0, (await store.Leases.GetAsync(held.LeaseId))?.Keys.Count);
    }

    private async Task TryInVainAsync() => Assert.Null(await locks.TryAcquireAsync(name, TimeSpan.FromMilliseconds(random.Pick(0, 50))));

    private async Task RefuseJoinAsync()
    {
        var error = random.Pick(QuorumError.Refused, QuorumError.NoSpace, QuorumError.NoLeader);
        Fail(CommandKind.Txn, error);
        Assert.Equal(error, await WaitForErrorAsync(locks.AcquireAsync(name)));
        gateway.BeforeAsync = null;
    }

    private async Task FailPositionAsync()
    {
        Fail(CommandKind.Range, QuorumError.TimedOut);
        Assert.Equal(QuorumError.TimedOut, await WaitForErrorAsync(locks.AcquireReadAsync(name)));
        gateway.BeforeAsync = null;
        await PassAsync(0.1);
    }

    private async Task CancelAsync()
    {
        using var patience = new CancellationTokenSource();
        if (random.OneIn(2)) patience.Cancel();
        var request = locks.AcquireAsync(name, patience.Token);
        await PassAsync(0.1);
        if (random.OneIn(2))
        {
            var keys = (await store.RangeAsync(StoreRange.StartingWith($"{name}/"))).Entries;
            foreach (var waiter in keys.OrderBy(key => key.CreateRevision).Skip(1)) await store.DeleteAsync(waiter.Key);
            await PassAsync(0.2);
        }

        patience.Cancel();
        Assert.Equal(patience.Token, (await Assert.ThrowsAnyAsync<OperationCanceledException>(() => request)).CancellationToken);
        await PassAsync(0.1);
    }

    /// <summary>Callers that do not wait fill all free places. Each writes once, and those who lose the last place create no key.</summary>
    private async Task CrowdAsync()
    {
        var callers = random.Next(2, 6);
        var places = random.Pick(1, 1, 2, 3, 9);
        var areReaders = random.OneIn(4);
        var taken = areReaders || places == 9 ? 0 : places - 1;
        for (var place = 0; place < taken; place++) await locks.AcquireSemaphoreAsync(name, places);
        var revision = await store.PutAsync(random.Pick("other", $"{name}/data"), "");
        var writes = 0;
        gateway.BeforeAsync = async (kind, _) => writes += kind == CommandKind.Txn ? 1 : 0;
        var results = await Task.WhenAll(Enumerable.Range(0, callers)
            .Select(_ => areReaders ? locks.TryAcquireReadAsync(name) : locks.TryAcquireSemaphoreAsync(name, places)));
        var winners = areReaders ? callers : Math.Min(callers, places - taken);
        Assert.Equal(winners, results.Count(held => held is not null));
        Assert.InRange(writes, winners, callers);
        Assert.Equal(revision + winners + 1, await store.PutAsync("other", ""));
    }

    /// <summary>Failed releases share one cleanup. It ends with the lease, and does not delay a disposal.</summary>
    private async Task CleanUpAsync()
    {
        var held = await Task.WhenAll(Enumerable.Range(0, random.Next(3, 6)).Select(number => locks.AcquireAsync($"{name}/{number}")));
        var lists = 0;
        gateway.BeforeAsync = async (kind, stop) =>
        {
            if (kind == CommandKind.DeleteRange) throw new QuorumException(QuorumError.NoLeader, "no leader");
            if (kind != CommandKind.LeaseTimeToLive) return;

            lists++;
            await PassAsync(0.5, stop);
        };
        foreach (var released in held.Skip(1)) await released.DisposeAsync();
        await PassAsync(0.1);
        if (random.OneIn(2)) await locks.DisposeAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(0.2), Scheduler.Time);
        else await (await locks.GetSessionAsync()).Lease.LoseAsync("lost");
        await PassAsync(1);
        Assert.Equal(1, lists);
    }

    /// <summary>A released lock sends nothing more, and is never lost. An overwritten one is lost unless it keeps its lease.</summary>
    private async Task ReleaseEarlyAsync()
    {
        var held = await locks.AcquireAsync(name);
        var isLost = random.OneIn(2);
        await PassAsync(random.Pick(0, 0.1));
        await store.PutAsync(held.Key.Memory, "new", isLost ? 0 : held.LeaseId);
        await PassAsync(0.1);
        Assert.Equal(!isLost, await held.ReleaseAsync());
        var requests = gateway.Requests;
        await held.DisposeAsync();
        await PassAsync(0.1);
        Assert.Equal(requests, gateway.Requests);
        await locks.DisposeAsync();
        Assert.Equal(isLost, held.Lost.IsCancellationRequested);
    }

    /// <summary>A caller never gets a lock with a lost lease, and sends nothing for the keys of that lease.</summary>
    private async Task LoseWhileJoiningAsync()
    {
        var lease = (await locks.GetSessionAsync()).Lease;
        var deletes = 0;
        gateway.AfterAsync = async (kind, stop) =>
        {
            if (kind == CommandKind.DeleteRange) deletes++;
            if (kind != CommandKind.Txn || !lease.IsValid) return;

            await lease.LoseAsync("lost");
            await store.Leases.RevokeAsync(lease.Id, stop);
        };
        var held = await locks.TryAcquireAsync(name, TimeSpan.FromSeconds(random.Next(2)));
        Assert.Equal((true, 0), (held?.IsHeld == true, deletes));
    }

    /// <summary>Only the first key of a command is NAME/LEASE, as scripts expect.</summary>
    private async Task RunCommandAsync()
    {
        var isCommand = random.OneIn(2);
        var holder = random.Pick(null, "holder");
        var options = holder is null ? new QuorumLockOptions() : new() { Holder = holder };
        await using var own = new QuorumLocks(store, options with { Command = isCommand ? (TimeSpan.FromSeconds(10), null) : null });
        for (var number = 1; number <= 2; number++)
        {
            await using var held = await own.AcquireAsync(name);
            Assert.Equal(isCommand && number == 1, held.Key.ToStringUtf8() == $"{name}/{held.LeaseId:x}");
            Assert.Equal(holder ?? Scheduler.ProcessName, $"{(await store.GetAsync(held.Key.Memory))!.Value}");
        }
    }

    /// <summary>A candidate that joins again keeps its place. One whose key was created again has lost it.</summary>
    private async Task CampaignAsync()
    {
        var queue = new CandidateQueue(store);
        var election = ByteString.CopyFromUtf8(name);
        var lease = await store.Leases.GrantAsync(TimeSpan.FromSeconds(10));
        var key = Candidate.CreateKey(election, lease);
        if (random.OneIn(2)) await store.PutAsync($"{name}/data", "");
        var first = await queue.JoinAsync(election, key, lease, ByteString.Empty, default);
        var value = random.Pick(ByteString.Empty, election);
        var again = await queue.JoinAsync(election, key, lease, value, default);
        Assert.Equal((first.Candidate, !value.IsEmpty, false), (again.Candidate, again.HasOtherValue, again.IsFirst));
        Assert.NotNull(await queue.WaitAsync(again, default));

        await store.DeleteAsync(key.Memory);
        await queue.JoinAsync(election, key, lease, value, default);
        Assert.Null(await queue.WaitAsync(first.IsFirst ? again : first, default));
    }
}
