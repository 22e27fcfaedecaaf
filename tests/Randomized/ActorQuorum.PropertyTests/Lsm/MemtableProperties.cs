using System.Runtime.InteropServices;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>
/// A frozen root of the memtable must keep its content while keys are added, revisions are undone, drafts are edited and trees are sealed.
/// </summary>
internal sealed class MemtableProperties(Random random)
{
    private readonly KeyIndex _index = new();
    private readonly KeyModel _model = new();
    private readonly int[] _lengths = new int[random.Pick(1, 3, 9)];

    [PropertyTest("memtable-isolation", seeds: 12)]
    public static void A_frozen_root_keeps_its_content(ulong seed) => new MemtableProperties(new((int)seed)).Run();

    private void Run()
    {
        var reads = new ModelReads(random, _model);
        var seals = !random.OneIn(3);
        List<KeyIndexRoot> frozen = [];
        for (var round = 0; round < 200; round++)
        {
            random.Pick<Action<long>>(Append, Append, Put, Put, Delete)(_model.Revision + 1);
            _index.History.Close();
            if (seals && random.OneIn(40)) _index.Seal();
            if (!seals && random.OneIn(20)) _index.Compactor.Drop(random.NextInt64(_model.Revision + 1), random.Next(3000));
            frozen.Add(_index.Freeze());
            if (!random.OneIn(round < 150 ? 300 : 4)) continue;
            var old = random.Pick(frozen.FindAll(root => root.Revision >= _index.History.Oldest));
            var draft = KeyIndex.CreateDraft(old);
            draft.Put("draft"u8, default, old.Revision + 1);
            draft.Count(ModelRange.All.Interval).ShouldBe(old.Live + 1);
            _index.Put("0/reverted"u8, default, _model.Revision + 1);
            _index.Revert(frozen[^1]);
            reads.Check(old, _index.History.Oldest, old.Revision);
        }

        reads.Check(frozen[^1], _index.History.Oldest, _model.Revision);
        for (var round = 0; round < 50; round++) Allocate();
    }

    /// <summary>Values may share an array only if they leave the memory together.</summary>
    private void Allocate()
    {
        var diskBytes = random.Next(2, 500);
        _index.Sizes = _index.Sizes with { MinDiskBytes = diskBytes };
        var lengths = Enumerable.Range(0, random.Next(1, 5)).Select(_ => random.Pick(1, diskBytes - 1, diskBytes, 40_000)).ToList();
        var values = _index.AllocateValues(lengths);
        values.Select(value => value.Length).ShouldBe(lengths);
        var arrays = values.GroupBy(value => MemoryMarshal.TryGetArray<byte>(value, out var part) ? part.Array : null);
        foreach (var sharing in arrays.Where(group => group.Count() > 1))
        {
            _index.HasFiles.ShouldBeTrue();
            sharing.Select(value => value.Length >= diskBytes).Distinct().ShouldHaveSingleItem();
            sharing.Sum(value => value.Length).ShouldBeLessThanOrEqualTo(ushort.MaxValue);
        }
    }

    private void Append(long revision)
    {
        var series = random.Next(_lengths.Length);
        for (var left = random.Next(1, 60); left > 0; left--)
        {
            var key = $"{series}/{_lengths[series]++:00000}";
            _index.PutInSeries(KeyModel.ToBytes(key), prefixLength: 2, KeyModel.ToBytes("event"), revision);
            _model.Put(key, "event", 0, revision);
        }
    }

    /// <summary>The key can lie ahead of its series.</summary>
    private void Put(long revision)
    {
        var series = random.Next(_lengths.Length);
        var key = $"{series}/{Math.Max(0, _lengths[series] + random.Next(-100, 100)):00000}";
        var bytes = KeyModel.ToBytes(key);
        if (random.OneIn(2)) _index.PutOver(_index.FindBelowTree(bytes), bytes, bytes, revision);
        else _index.Put(bytes, bytes, revision, isFinal: random.OneIn(2));
        _model.Put(key, key, 0, revision);
    }

    private void Delete(long revision)
    {
        foreach (var versions in _model.Keys.Skip(random.Next(_model.Keys.Count)).Take(random.Pick(1, 30, 30, 400)))
        {
            var key = KeyModel.ToBytes(versions[0].Key);
            _index.DeleteOver(_index.FindBelowTree(key), key, revision);
            if (versions[0].IsLive) _model.Delete([versions[0]], revision);
        }
    }
}
