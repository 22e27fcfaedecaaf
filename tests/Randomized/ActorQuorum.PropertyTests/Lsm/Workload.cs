using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>Applies random commands to a store and to the model. Most of them change long stretches of keys.</summary>
internal sealed class Workload
{
    private static readonly long[] s_leases = [-3, 7];

    private readonly Random _random;
    private readonly ValueFixture _node;
    private readonly string[] _prefixes;
    private readonly int _width;

    public Workload(Random random, ValueFixture node, bool hasHugeKeys = false)
    {
        _random = random;
        _node = node;
        var length = hasHugeKeys ? random.Pick(16_370, 70_000) : random.Pick(1, 1, 1, 126, 510, 600);
        _prefixes = ["a", "akka-persistence/", new(random.Pick('k', '\u00ff'), length)];
        _width = hasHugeKeys ? 6 : length > 1 ? random.Pick(8, 40) : random.Pick(8, 100, 500);
        Reads = new(random, Model);
        foreach (var lease in s_leases) Apply(LeaseRequests.Grant(lease, 60));
        PutStretch();
    }

    public KeyModel Model { get; } = new();

    public ModelReads Reads { get; }

    public CompactionWatermark Horizon { get; private set; } = new(CompactedRevision.None);

    public void Write() => _random.Pick<Action>(PutStretch, PutStretch, PutStretch, Overwrite, Mix, Mix, Revoke)();

    public void PutStretch()
    {
        var prefix = _random.Pick(_prefixes);
        var lease = PickLease();
        var stride = _random.Pick(1, 1, 2, 11);
        var numbers = Enumerable.Range(_random.Next(_width / 2), _random.Next(1, _width)).Where((_, at) => at % stride == 0);
        var puts = numbers.Select(number => PickPut($"{prefix}{number:000}", lease));
        foreach (var part in puts.Chunk(_random.Pick(20, 128))) Transact(part);
    }

    public void Compact()
    {
        var revision = _random.Pick(Model.Revision, _random.NextInt64(Math.Max(1, Horizon.All), Model.Revision + 1));
        if (_random.OneIn(2) && _node.Store.Level >= FeatureLevel.Appends)
        {
            Apply(Command.Encode(CommandKind.CompactJournals, new CompactionRequest { Revision = revision }));
            Horizon = Horizon with { Journals = Math.Max(Horizon.Journals, revision) };
        }
        else if (revision > Horizon.All)
        {
            Apply(Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = revision }));
            Horizon = Horizon with { All = revision };
        }
    }

    /// <summary>Leaves one small key, and no history.</summary>
    public void Clear()
    {
        Transact([Txns.Delete("\0", "\0")]);
        Transact([Txns.Put("last")]);
        _node.Compact();
        Horizon = Horizon with { All = Model.Revision };
    }

    /// <summary>Leaves no version of the highest keys, or of any key. Older feature levels must keep the last tombstones.</summary>
    public void Erase()
    {
        Transact([Txns.Delete(_random.OneIn(2) ? "\0" : PickKey(), "\0")]);
        if (Horizon.All < Model.Revision) _node.Compact();
        if (_node.Store.Level >= _node.Store.Commands.GetLevel(CommandKind.CompactPast, default))
        {
            Apply(Command.Encode(CommandKind.CompactPast, new CompactionRequest { Revision = Model.Revision }));
            Model.AddEmptyRevision();
        }

        Horizon = Horizon with { All = Model.Revision };
    }

    public void Check(ValueFixture node)
    {
        node.Publish();
        var index = node.Store.View.Index;
        Reads.Check(index, Horizon.Highest, Model.Revision);
        Reads.CheckWatch(node.Store, Horizon.Highest);
        index.Older.RowCache.MaxBytes.ShouldBeLessThanOrEqualTo(node.Values.Options.CacheBytes / 8);
        index.Sizes.LatestDiskBytes.ShouldBe(SumLargeValues(Model.List(ModelRange.All)));
        if (node.Store.Level < FeatureLevel.Appends) return;
        var lastChange = Model.Keys.Max(key => key[0].IsJournal ? key[0].Revision : 0);
        (index.Journals.Compacted, index.Journals.LastChange).ShouldBe((Horizon.Journals, lastChange));
    }

    public long SumLargeValues(IEnumerable<ModelVersion> versions) =>
        versions.Select(version => (long)version.Value.Length).Where(length => length > _node.Values.Options.InlineBytes).Sum();

    private string PickKey() => $"{_random.Pick(_prefixes)}{_random.Next(_width):000}";

    private long PickLease() => _random.OneIn(2) ? 0 : _random.Pick(s_leases);

    private RequestOp PickPut(string key, long lease) =>
        Txns.Put(key, ValueFixture.Text($"{_random.Next()}", _random.Pick(0, 5, 5, 5, 64, 65, 300)), lease: lease);

    private void Overwrite()
    {
        var key = PickKey();
        for (var left = key.Length > 1000 ? 3 : _random.Pick(1, 5, 30, 160); left > 0; left--)
        {
            if (_random.OneIn(8)) Transact([Txns.Delete(key)]);
            var put = PickPut(key, PickLease()).RequestPut;
            Apply(Command.Encode(CommandKind.Put, put));
            Model.Put(key, put.Value.ToStringUtf8(), put.Lease, Model.Revision + 1);
        }
    }

    private void Mix() => Transact(_random.Few(6, () =>
    {
        var range = Reads.PickRange();
        return _random.OneIn(3) ? PickPut(PickKey(), PickLease()) : Txns.Delete(range.From, _random.OneIn(5) ? "\0" : range.End);
    }));

    private void Revoke()
    {
        var lease = _random.Pick(s_leases);
        Apply(LeaseRequests.Revoke(lease));
        Model.Delete(Model.List(ModelRange.All).Where(key => key.Lease == lease), Model.Revision + 1);
        Apply(LeaseRequests.Grant(lease, 60));
    }

    private void Transact(RequestOp[] operations)
    {
        var result = _node.Apply(Command.Encode(CommandKind.Txn, Txns.Do(operations))).ShouldNotBeNull();
        if (result.Error is not null)
        {
            result.Error.ShouldContain("duplicate key");
            return;
        }

        var revision = Model.Revision + 1;
        foreach (var (operation, response) in operations.Zip(TxnResponse.Parser.ParseFrom(result.Payload.Span).Responses))
        {
            if (operation.RequestPut is { } put) Model.Put(KeyModel.ToText(put.Key.Span), put.Value.ToStringUtf8(), put.Lease, revision);
            if (operation.RequestDeleteRange is not { } delete) continue;
            var deleted = Model.List(new(KeyModel.ToText(delete.Key.Span), KeyModel.ToText(delete.RangeEnd.Span)));
            response.ResponseDeleteRange.Deleted.ShouldBe(deleted.Count);
            Model.Delete(deleted, revision);
        }

        result.Revision.ShouldBe(Model.Revision);
    }

    private void Apply(ReadOnlyMemory<byte> command) => _node.Apply(command).ShouldNotBeNull().Error.ShouldBeNull();
}
