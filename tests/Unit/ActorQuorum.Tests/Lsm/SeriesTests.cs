using System.Runtime.InteropServices;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.Tests.Lsm;

/// <summary>An index with older runs defers frozen trees and shares arrays for the keys of a journal.</summary>
[Trait("Kind", "gate")]
public sealed class SeriesTests
{
    private const int Series = 20;

    private readonly KeyIndex _index = new();
    private readonly SortedDictionary<string, long> _model = new(StringComparer.Ordinal);

    public SeriesTests()
    {
        Append();
        _index.Seal();
    }

    private long Next => _index.History.Revision + 1;

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(5)]
    public void A_root_keeps_its_keys_however_late_it_is_first_read(int seed)
    {
        var random = new Random(seed);
        List<(KeyIndexRoot Root, KeyValuePair<string, long>[] Keys)> views = [];
        for (var round = 0; round < 60; round++)
        {
            Append();
            var key = _model.Keys.ElementAt(random.Next(_model.Count));
            if (round % 3 == 0 && _model.Remove(key)) _index.Delete(_index.FindLive(Convert.FromHexString(key))!, Next);
            else _index.Put(Convert.FromHexString(key), default, _model[key] = Next, isFinal: true);
            _index.History.Close();

            views.Add((_index.Freeze(), [.. _model]));
            if (round == 20) _index.Seal();
            if (round != 50) continue;

            _index.Put([1], default, Next);
            _index.Revert(views[^1].Root);
        }

        views.Count(view => view.Root.Deferred is not null).ShouldBe(49);
        foreach (var (root, keys) in Enumerable.Reverse(views))
        {
            List<KeyValuePair<string, long>> found = [];
            foreach (var live in root.Scan(StateMachine.Keys.Interval([0], [0])))
                found.Add(new(Convert.ToHexString(live.Key), live.ModRevision));

            found.SequenceEqual(keys).ShouldBeTrue();
            root.Count(StateMachine.Keys.Interval([0], [0x10])).ShouldBe(keys.Count(pair => pair.Key[0] == '0'));
        }
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 999)]
    public void Nodes_are_copied_for_steady_readers_and_otherwise_only_to_limit_the_work_of_a_reader(bool isRead, int copies)
    {
        HashSet<IndexNode> frozen = [];
        for (var round = 0; round < 1000; round++)
        {
            Append();
            var root = _index.Freeze();
            if (root.Deferred is null) frozen.Add(_index.Current.Node);
            if (isRead) root.FindLive([1]);
        }

        frozen.Count.ShouldBe(copies);
    }

    [Theory]
    [InlineData(1, 64, 1)]
    [InlineData(65, 900, 1)]
    [InlineData(64, 65, 2)]
    [InlineData(40_000, 40_000, 2)]
    public void Values_share_an_array_only_if_they_leave_the_memory_together(int first, int second, int arrays)
    {
        _index.Sizes = _index.Sizes with { MinDiskBytes = 65 };
        var (values, expected, copy) = (_index.AllocateValues([first, second]), new byte[second], new byte[second]);
        new Random(1).NextBytes(expected);
        expected.CopyTo(values[1]);

        _index.PutAllocated([1], values[0], Next);
        _index.PutAllocated([2], values[1], Next);

        var versions = _index.History.Pending;
        versions.DistinctBy(version => MemoryMarshal.TryGetArray(version.Value, out var part) ? part.Array : null).Count().ShouldBe(arrays);
        foreach (var version in new[] { versions[1], KeyVersion.KeepValue(versions[1], Next, 0) })
        {
            using var forProcessor = new CollectableValue(() => version.Value);
            forProcessor.GetSpan().SequenceEqual(expected).ShouldBeTrue();
            version.CopyTo(copy);
            (copy.SequenceEqual(expected), version.Value.Span.SequenceEqual(expected), version.CompareTo(expected), version.Crc)
                .ShouldBe((true, true, 0, Crc32C.Append(0, expected)));
        }
    }

    private void Append()
    {
        foreach (var key in Enumerable.Range(0, Series).Select(series => $"{series:X2}{Next:X4}"))
            _index.PutInSeries(Convert.FromHexString(key), 1, new byte[1], _model[key] = Next);
        _index.History.Close();
    }
}
