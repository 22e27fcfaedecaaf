using ActorQuorum.Client;
using ActorQuorum.Copies;
using ActorQuorum.Locks;
using ActorQuorum.PropertyTests.JournalReaders;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.Tests.Models;
using static ActorQuorum.Tests.Delays;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Breaks a client's connections, and breaks them again while the client recovers: as it reconnects, as its watches resume, or just after
/// their first event. Its watch, its local copy, its retried writes and its wait for a lock must survive each series of faults.
/// </summary>
/// <remarks>Every write creates a new key, so the keys in the store are the list of events that the watch must deliver.</remarks>
internal sealed class RepeatedFaults
{
    private static readonly StoreRange s_keys = StoreRange.StartingWith("keys/");
    private static readonly QuorumLockOptions s_longLease = new() { TimeToLive = TimeSpan.FromHours(1) };

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedProgram _program;
    private readonly QuorumClient _client;
    private readonly List<long> _delivered = [];
    private readonly List<string> _faults = [];
    private readonly Dictionary<string, Task> _writes = [];
    private int _lastKey;
    private bool _isWriting;

    private RepeatedFaults(ulong seed)
    {
        _cluster = new(seed % 2 == 0 ? 1 : 3, seed);
        _cluster.RunUntilLeader();
        _program = _cluster.StartProgram("client");
        _client = _program.Run(
            async _ => new ClientRouter(_cluster, ClientRouterKind.Direct).Connect(_program.Link, () => _program.Process));
    }

    private Random Random => _cluster.Random;

    [PropertyTest("repeated-faults", seeds: 4)]
    public static void Watches_writes_and_lock_waits_survive_a_fault_during_their_recovery(ulong seed) => new RepeatedFaults(seed).Run();

    private void Run()
    {
        var watch = _program.Run(_ => Task.FromResult(WatchAsync()));
        var copy = _program.Run(async _ => new LocalCopy(_client.Store, s_keys));
        var rival = _cluster.Run(async other => new QuorumLocks(other.Store, s_longLease));
        var locks = _program.Run(async _ => new QuorumLocks(_client.Store, s_longLease));
        for (var round = 0; round < 5; round++)
        {
            var held = _cluster.Run(_ => rival.AcquireAsync("lock"));
            var waiter = _program.Run(_ => Task.FromResult(locks.AcquireAsync("lock")));
            InjectFaults();

            var stored = _cluster.Run(other => other.Store.RangeAsync(s_keys)).Entries;
            var revisions = stored.Select(entry => entry.ModRevision).Order().ToList();
            _cluster.TryRunUntil(() => _delivered.Count >= revisions.Count && IsCopyComplete(), TimeSpan.FromSeconds(30));
            Check.That(!watch.IsCompleted, "a watch outlasts faults", (watch.Exception, _faults));
            Check.SameItems([], revisions.Except(_delivered), _faults);
            Check.SameItems(revisions, _delivered, _faults);
            Check.That(IsCopyComplete(), "a local copy catches up", (revisions.Count, _faults));
            Check.SameItems([], stored.Where(entry => entry.Version > 1).Select(entry => $"{entry.Key} was written twice"), _faults);

            CheckWrites([.. stored.Select(entry => $"{entry.Key}")]);
            Check.That(!waiter.IsCompleted, "a waiter waits while the lock is held", (waiter.Exception, _faults));
            _cluster.Run(_ => held.ReleaseAsync());
            _cluster.RunUntil(() => waiter.IsCompleted, "the waiter gets the released lock", withinSeconds: 15);
            _program.Run(async _ => await (await waiter).ReleaseAsync());

            bool IsCopyComplete() => copy.Current.Entries.Count == revisions.Count;
        }
    }

    private void InjectFaults()
    {
        _faults.Clear();
        _isWriting = true;
        var ownWrites = _program.Run(_ => Task.FromResult(WriteAsync(_client.Store)));
        var otherWrites = _cluster.Run(other => Task.FromResult(WriteAsync(other.Store)));
        _cluster.RunFor(TimeSpan.FromSeconds(0.5));

        // A slow link stretches the reconnection, so that the next fault often arrives in the middle of it.
        _program.Link.MaxSlowLatency = TimeSpan.FromMilliseconds(Random.Pick(1, 100));
        _program.Link.SlowUntil = TimeSpan.MaxValue;
        for (var left = Random.Next(2, 5); left > 0; left--)
        {
            Random.Pick<Action>(RestartNodes, RestartNodes, CutLink)();
            WaitUntilRecovering();
        }

        _program.Link.SlowUntil = TimeSpan.Zero;
        _isWriting = false;
        _cluster.RunUntil(() => ownWrites.IsCompleted && otherWrites.IsCompleted, "the writes end", withinSeconds: 30);
        _cluster.RunFor(TimeSpan.FromSeconds(1));
    }

    private void RestartNodes()
    {
        IReadOnlyList<SimulatedNode> nodes = Random.OneIn(2) ? _cluster.Nodes : [_program.Link.LastNode ?? _cluster.Nodes[0]];
        _faults.Add($"{_cluster.Now}: restart {string.Join(' ', nodes.Select(node => node.Name))}");
        foreach (var node in nodes) _cluster.Crash(node);
        foreach (var node in nodes) _cluster.Restart(node);
        _cluster.RunUntilLeader();
    }

    private void CutLink()
    {
        // A client takes a node for silent after five seconds.
        var duration = TimeSpan.FromSeconds(Random.Pick(1, 6));
        _faults.Add($"{_cluster.Now}: cut the link for {duration}");
        _program.Link.CutUntil = _cluster.Now + duration;
        _cluster.RunFor(duration);
    }

    private void WaitUntilRecovering()
    {
        var delivered = _delivered.Count;
        var limit = TimeSpan.FromSeconds(Random.Pick(0.1, 0.5, 3) * Random.NextDouble());
        _cluster.TryRunUntil(() => _delivered.Count > delivered, limit);
    }

    private async Task WatchAsync()
    {
        await foreach (var changes in _client.Store.WatchAsync(s_keys, fromRevision: 1)) _delivered.Add(changes.Revision);
    }

    private async Task WriteAsync(QuorumStore store)
    {
        while (_isWriting)
        {
            var key = $"keys/{++_lastKey}";
            var write = _writes[key] = store.PutAsync(key, "");
            await Task.WhenAll(Task.WhenAny(write), PassAsync(0.2));
        }
    }

    private void CheckWrites(HashSet<string> stored)
    {
        foreach (var (key, write) in _writes.Where(write => VirtualTime.GetError(write.Value) != QuorumError.OutcomeUnknown))
            Check.Equal(write.IsCompletedSuccessfully, stored.Contains(key), (key, write.Exception, _faults));
    }
}
