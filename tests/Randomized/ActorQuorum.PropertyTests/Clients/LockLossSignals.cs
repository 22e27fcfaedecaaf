using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// A holder of locks and of a leased key meets outages, pauses and a blocked thread pool. Its cancellation tokens must report each loss in
/// time, and no other.
/// </summary>
internal sealed class LockLossSignals
{
    private const int MaxStallSeconds = 20;

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedProgram _holder;
    private readonly QuorumStore _store;
    private readonly int _ttl;
    private QuorumLock[] _held = [];
    private CancellationToken[] _lost = [];
    private RenewedLease _lease = null!;

    private LockLossSignals(ulong seed)
    {
        _cluster = new(1, seed);
        _cluster.RunUntilLeader();
        _holder = _cluster.StartProgram("holder");
        _store = _holder.Run(
            async _ => new ClientRouter(_cluster, ClientRouterKind.Direct).Connect(_holder.Link, () => _holder.Process).Store);
        _ttl = Random.Next(10, 15);
    }

    private Random Random => _cluster.Random;

    [PropertyTest("lock-loss", seeds: 4)]
    public static void A_holder_learns_of_a_lost_lock_before_another_can_take_it(ulong seed)
    {
        var test = new LockLossSignals(seed);
        for (var round = 0; round < 12; round++) test.RunRound(round);
    }

    private void Wait(double seconds) => _cluster.RunFor(TimeSpan.FromSeconds(seconds));

    private int CountLost() => _lost.Count(token => token.IsCancellationRequested);

    private bool IsStored(Bytes key) => _cluster.Run(other => other.Store.GetAsync(key)) is not null;

    private void RunRound(int round)
    {
        var options = new QuorumLockOptions { TimeToLive = TimeSpan.FromSeconds(_ttl), MaxStall = TimeSpan.FromSeconds(MaxStallSeconds) };
        var locks = _holder.Run(async _ => new QuorumLocks(_store, options));
        List<string> logged = [];
        _store.LogLostLock = (name, _) => logged.Add(name);
        var count = Random.Pick(2, HeldKeyMonitor.MaxWatches + 8);
        _held = _holder.Run(_ => Task.WhenAll(Enumerable.Range(0, count).Select(number => locks.AcquireAsync($"{round}/{number}"))));
        _lost = _holder.Run(async _ => Array.ConvertAll(_held, held => held.Lost));
        _lease = _holder.Run(_ => locks.GetSessionAsync()).Lease;
        Wait(Random.NextDouble() * Random.Pick(2, 30));
        Random.Pick<Action>(BridgeStall, Pause, StallTooLong, LoseKeys, LoseKeys, CutOff, KeepKey)();
        var lostNames = _held.Where((_, number) => _lost[number].IsCancellationRequested).Select(held => held.Name).ToList();
        _holder.Run(async _ => await locks.DisposeAsync());
        Wait(0.1);
        (CountLost(), IsStored(_held[0].Key.Memory)).ShouldBe((count, false));
        logged.ShouldBe(lostNames, ignoreOrder: true, "each loss is logged once, and no release is");
    }

    private void BridgeStall()
    {
        _cluster.BlockPool(_holder, TimeSpan.FromSeconds(MaxStallSeconds - 3));
        Wait(Random.NextDouble() * 4);
        _holder.Link.CutUntil = _cluster.Now + TimeSpan.FromSeconds(Random.Pick(0, 2));
        Wait(MaxStallSeconds + _ttl);
        (CountLost(), IsStored(_held[0].Key.Memory)).ShouldBe((0, true));
    }

    private void Pause()
    {
        _cluster.Pause(_holder, TimeSpan.FromSeconds(_ttl + 2));
        Wait(_ttl + 3);
        _holder.Run(_ => _held[0].ReleaseAsync()).ShouldBeFalse("a pause beyond the TTL loses the lock");
    }

    private void StallTooLong()
    {
        _cluster.BlockPool(_holder, TimeSpan.FromSeconds(MaxStallSeconds + _ttl + 2));
        Wait(MaxStallSeconds + _ttl + 1);
        (CountLost(), IsStored(_held[0].Key.Memory)).ShouldBe((_held.Length, false));
        Wait(2);
    }

    /// <summary>Without a watch or a pool, the next renewal notices the loss.</summary>
    private void LoseKeys()
    {
        if (Random.OneIn(2)) _cluster.BlockPool(_holder, TimeSpan.FromSeconds(5));
        var revokes = Random.OneIn(2);
        var deleted = revokes ? _held : Array.FindAll(_held, _ => Random.OneIn(3));
        if (revokes) _cluster.Run(other => other.Store.Leases.RevokeAsync(_lease.Id));
        foreach (var held in deleted) _cluster.Run(other => other.Store.DeleteAsync(held.Key.Memory));
        Wait(3);
        _held.Where((_, number) => _lost[number].IsCancellationRequested).ShouldBe(deleted);
        _lease.AtRisk.IsCancellationRequested.ShouldBe(revokes);
        Wait(3);
    }

    /// <summary>The holder is warned, then told of its loss, and only then can another get the lock.</summary>
    private void CutOff()
    {
        _cluster.Isolate(_holder);
        _cluster.RunUntil(() => _lease.AtRisk.IsCancellationRequested, "the holder is warned", 0.7 * _ttl);
        (CountLost(), _holder.Run(async _ => _lease.WasAtRisk)).ShouldBe((0, true));
        _cluster.RunUntil(() => CountLost() == _held.Length, "the holder is told", 0.3 * _ttl);
        IsStored(_held[0].Key.Memory).ShouldBeTrue();
        _cluster.Heal();
        Wait(_ttl + 3);
    }

    /// <summary>A leased key comes back after each loss. Its work ends before that, and the key goes at the stop.</summary>
    private void KeepKey()
    {
        using var stop = new CancellationTokenSource();
        List<CancellationToken> works = [];
        var hasLeft = false;
        var keeping = _holder.Run(program => Task.FromResult(new LeasedKey(_store, "own", "", TimeSpan.FromSeconds(_ttl), program.Time)
        {
            LeavingAsync = async () => hasLeft = await _store.GetAsync("own") is not null,
            WorkAsync = async (_, lost) => works.Add(lost),
        }.KeepAsync(stop.Token)));
        for (var losses = Random.Next(3); losses >= 0; losses--)
        {
            Wait(1);
            _cluster.Run(other => other.Store.DeleteAsync("own")).ShouldBeTrue();
            Wait(5);
            works.FindIndex(work => !work.IsCancellationRequested).ShouldBe(works.Count - 1);
        }

        _holder.Run(async _ => stop.Cancel());
        Wait(0.1);
        (keeping.IsCompletedSuccessfully, hasLeft, IsStored("own")).ShouldBe((true, true, false));
    }
}
