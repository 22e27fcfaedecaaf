using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// Large expiries and deletes are applied in steps, while others read. Views, hashes and the leader's list of leases must show all of a
/// command or none of it.
/// </summary>
internal sealed class LargeCommandAtomicity(Random random)
{
    private readonly KeyValueStore _store = new KeyValueStore().Load();
    private readonly Dictionary<long, int> _keysByLease = [];
    private readonly HashSet<long> _timed = [];
    private readonly HashSet<long> _postponed = [];

    [PropertyTest("large-commands", seeds: 2)]
    public static void Readers_see_all_of_a_large_command_or_none_of_it(ulong seed) => new LargeCommandAtomicity(new((int)seed)).Run();

    private void Run()
    {
        for (var id = 1; id < 50; id++)
        {
            var count = random.Pick(0, 0, 1, 17, 1000, 1000, 2100);
            if (random.OneIn(10)) _store.Install(_store);
            Apply(LeaseRequests.Grant(id, 60));
            _keysByLease[id] = 0;
            Apply(Drive.Encode(Txns.Nested([.. Enumerable.Range(0, count).Select(key => Txns.Put($"{id}/{key}", lease: id))])));
            _keysByLease[id] = count;
            if (random.OneIn(5))
            {
                Apply(Drive.Encode(Txns.Delete($"{id}/", $"{id}0")));
                _keysByLease[id] = 0;
            }

            if (random.OneIn(3)) Expire();
            if (random.OneIn(6)) CompactWhileHashing();
        }
    }

    /// <summary>Other actors share the thread, so no step may change many keys.</summary>
    private void Apply(ReadOnlyMemory<byte> command)
    {
        var before = _store.Index.Live;
        var steps = 0;
        _store.Finish(_store.Begin(1, command), () =>
        {
            steps++;
            _store.Compactions.FreeBatch();
            if (random.OneIn(2)) CheckVisible();
        })!.Error.ShouldBeNull();
        var deleted = before - _store.Index.Live;
        steps.ShouldBeGreaterThanOrEqualTo(deleted > 2000 ? 2 : deleted > 16 ? 1 : 0);
    }

    /// <summary>An expiry removes what fits into 2,000 keys, and at least one lease. It tells the leader to try the others again.</summary>
    private void Expire()
    {
        var ids = _keysByLease.Keys.Where(_ => !random.OneIn(5)).OrderBy(_ => random.Next()).ToList();
        _postponed.Clear();
        Apply(LeaseRequests.Expire([.. ids, .. ids.Take(1)]));
        var left = ids.FindAll(id => _store.Index.Leases.Find(id) is not null);
        var removed = ids.Except(left).Select(id => _keysByLease[id]).Where(keys => keys > 0).ToList();
        if (removed.Count > 1) removed.Sum().ShouldBeLessThanOrEqualTo(2000);
        left.TrueForAll(id => removed.Count > 0 && removed.Sum() + _keysByLease[id] > 2000).ShouldBeTrue();
        foreach (var id in ids.Except(left)) _keysByLease.Remove(id);
        if (CheckVisible() is not { ReplacesAll: true }) _postponed.ShouldBe(left, ignoreOrder: true);
    }

    private LeaseChanges? CheckVisible()
    {
        var taken = _store.Leases.TakeChanges();
        if (taken is { ReplacesAll: true }) _timed.Clear();
        foreach (var change in taken?.Changes ?? [])
        {
            if (change.Kind == LeaseChangeKind.Removed) _timed.Remove(change.Id).ShouldBeTrue();
            else (change.Kind == LeaseChangeKind.Granted ? _timed : _postponed).Add(change.Id).ShouldBeTrue();
        }

        _timed.ShouldBe(_keysByLease.Keys, ignoreOrder: true);
        (_store.View.Keys.Live, _store.View.Keys.Leases.Count).ShouldBe((_keysByLease.Values.Sum(), _keysByLease.Count));
        return taken;
    }

    /// <summary>A hash of a half-compacted view would raise a false alarm.</summary>
    private void CompactWhileHashing()
    {
        _store.Load(StringCommands.Put("z", ""), StringCommands.Delete("z"));
        var view = _store.View;
        var query = Command.Encode(CommandKind.HashKV, new HashKVRequest());
        using var scan = new DigestScan(view, view.Revision);
        var hash = view.Query(query, _ =>
        {
            if (_store.Compacted < view.Revision) Apply(StringCommands.Compact(view.Revision));
        });

        hash.ShouldEqual(_store.View.Query(query));
        scan.Advance(int.MaxValue).ShouldBeFalse();
        scan.Finish().ShouldBeNull();
    }
}
