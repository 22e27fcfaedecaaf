using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Locks;
using ActorQuorum.Tests.Models;
using Google.Protobuf;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Rivals from other libraries and releases join and leave between any two requests of one caller, among data keys that resemble lock keys.
/// The caller must get the lock exactly when the rivals before it allow that.
/// </summary>
internal sealed class LockExclusion(Random random, QuorumStore store, string name, long[] leases)
{
    private readonly HookedGateway _gateway = new(store.Gateway);
    private readonly LockSharing _sharing =
        random.Pick(LockSharing.Exclusive, LockSharing.Exclusive, LockSharing.AmongReaders, new(2, false), new(3, false));
    private readonly List<Rival> _rivals = [];
    private readonly HashSet<string> _foreignKeys = [];
    private readonly HashSet<long?> _holders = [];
    private int _racesLeft;
    private bool _wasFull;

    [PropertyTest("lock-exclusion", seeds: 4)]
    public static void A_caller_gets_the_lock_exactly_when_the_rivals_before_it_allow(ulong seed) => Simulate(seed, async program =>
    {
        long[] leases = [26, -27, 300, 0x1234_5678_9abc_def0];
        foreach (var id in leases) await program.Store.Leases.GrantAsync(TimeSpan.FromHours(1), id);
        for (var round = 0; round < 100; round++)
            await new LockExclusion(program.Random, program.Store, $"lock-0{round}", leases).RunAsync();
    });

    private async Task RunAsync()
    {
        for (var left = random.Next(5); left > 0; left--) await (random.OneIn(2) ? AddDataAsync() : AddRivalAsync());
        _gateway.BeforeAsync = RaceAsync;
        BeginRaces();
        var (first, _, _) = await new LockQueueScanner(new(_gateway)).FindFirstAsync(ByteString.CopyFromUtf8(name), default);
        Assert.Contains(first?.CreateRevision, _holders);

        var isCommand = random.OneIn(4) && _sharing == LockSharing.Exclusive;
        await using var locks = new QuorumLocks(
            new(_gateway), new() { CliOverrides = isCommand ? (TimeSpan.FromSeconds(10), null) : null });
        BeginRaces();
        var wait = random.Pick(TimeSpan.Zero, TimeSpan.Zero, TimeSpan.FromMilliseconds(random.Next(1, 80)), Timeout.InfiniteTimeSpan);
        var request = AcquireAsync(locks, wait);
        if (wait == Timeout.InfiniteTimeSpan) await LetRivalsLeaveAsync(request);
        if (await request is { } held) Check.That(await held.ReleaseAsync());
        else Check.That(_wasFull, "a free place is refused", (_sharing, _rivals));
        await PassAsync(0.05);
        (await ListOwnAsync()).ShouldBeEmpty();
        await PassAsync(LockQueueWatch.IdleTimeout.TotalSeconds);
        Check.Equal(0, _gateway.OpenWatches);
    }

    private async Task<QuorumLock?> AcquireAsync(QuorumLocks locks, TimeSpan wait)
    {
        var held = await locks.Acquirer.AcquireAsync(name, ByteString.CopyFromUtf8(name), _sharing, wait, default);
        _racesLeft = 0;
        if (held is null) return null;
        Check.That(HasPlace(held.FencingToken), $"{_sharing} holds the lock beside {string.Join(", ", _rivals)}");
        var own = Assert.Single(await ListOwnAsync());
        Check.Equal((held.FencingToken, held.LeaseId), (own.CreateRevision, own.Lease));
        return held;
    }

    private async Task LetRivalsLeaveAsync(Task request)
    {
        while (true)
        {
            await Task.WhenAny(request, PassAsync(0.5));
            if (request.IsCompleted) return;
            var requests = _gateway.Requests;
            Check.That(
                !HasPlace(Assert.Single(await ListOwnAsync()).CreateRevision), "a caller waits for a free place",
                (_sharing, _rivals));

            // A leader proclaims a new value. That lets nobody in.
            await store.PutAsync(_rivals[0].Key, "new", _rivals[0].Lease);
            await PassAsync(0.05);
            Check.InRange(_gateway.Requests, requests, requests + 1);
            await RemoveRivalAsync();
        }
    }

    private bool HasPlace(long revision)
    {
        var inWay = _rivals.FindAll(rival => rival.Revision < revision && !(rival.IsReader && _sharing.IsReader));
        return inWay.Count < _sharing.MaxHolders && inWay.TrueForAll(rival => inWay.Count < rival.Places);
    }

    private async Task<List<StoreEntry>> ListOwnAsync() =>
        [.. (await store.RangeAsync(StoreRange.StartingWith($"{name}/"))).Entries.Where(entry => !_foreignKeys.Contains($"{entry.Key}"))];

    private void BeginRaces()
    {
        _racesLeft = random.Next(4);
        _wasFull = false;
        _holders.Clear();
        Observe();
    }

    private void Observe()
    {
        _wasFull |= !HasPlace(long.MaxValue);
        _holders.Add(_rivals.FirstOrDefault()?.Revision);
    }

    private async Task RaceAsync(CommandKind kind, CancellationToken _)
    {
        while (kind is CommandKind.Range or CommandKind.Txn && _racesLeft > 0 && random.OneIn(2))
        {
            _racesLeft--;
            await random.Pick<Func<Task>>(AddDataAsync, AddRivalAsync, RemoveRivalAsync, RejoinAsync, RemoveOwnAsync)();
            Observe();
        }
    }

    private async Task AddDataAsync()
    {
        var lease = random.Pick(leases);
        var (suffix, hasLease) = random.Pick(
            ("data", true), ("", true), ("1", true), ("0", false), ("0123456789abcdef", false), ("-1", true),
            ($"{lease:x}-", true), ($"{lease:x}-x", true),
            ($"b/{lease:x}", true), ("dataofthelock16x", true), ("0123456789abcdef0", true), ($"{lease:x}-{new string('1', 33)}", true));
        if (_foreignKeys.Add($"{name}/{suffix}")) await store.PutAsync($"{name}/{suffix}", "", hasLease ? lease : 0);
    }

    /// <summary>The forms are those of Go, Node.js, a leader that has changed its lease, version 0.11, and this version.</summary>
    private async Task AddRivalAsync()
    {
        var lease = random.Pick(leases);
        var number = _foreignKeys.Count + 1;
        var places = random.Next(1, 4);
        var rival = random.Pick<Rival>(
            new(lease < 0 ? $"-{-lease:x}" : $"{lease:x}"), new($"{lease}"), new($"{number:x15}"),
            new($"{lease:x}-{number:x}", Places: int.MaxValue), new($"{number:x14}-1{number:x16}"),
            new($"{lease:x}-8{places:x7}{number:x8}", places), new($"{lease:x}-0{number:x}", IsReader: true));
        if (_foreignKeys.Add($"{name}/{rival.Key}")) await JoinAsync(rival with { Key = $"{name}/{rival.Key}", Lease = lease });
    }

    private async Task JoinAsync(Rival rival) => _rivals.Add(rival with { Revision = await store.PutAsync(rival.Key, "", rival.Lease) });

    private async Task RejoinAsync()
    {
        if (_rivals is not [var first, ..]) return;
        _rivals.Remove(first);
        Observe();
        await store.DeleteAsync(first.Key);
        await JoinAsync(first);
    }

    private async Task RemoveRivalAsync()
    {
        if (_rivals.Count == 0) return;
        var rival = random.Pick(_rivals);
        _rivals.Remove(rival);
        await RemoveAsync(rival.Key);
    }

    private async Task RemoveOwnAsync()
    {
        foreach (var own in await ListOwnAsync())
        {
            // A caller whose time is over does not queue again.
            _wasFull = true;
            await RemoveAsync($"{own.Key}");
        }
    }

    private Task RemoveAsync(string key)
    {
        _foreignKeys.Add(key);
        return random.OneIn(3) ? store.PutAsync(key, "") : store.DeleteAsync(key);
    }

    private sealed record Rival(string Key, int Places = 1, bool IsReader = false, long Lease = 0, long Revision = 0);
}
