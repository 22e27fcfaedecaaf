using ActorQuorum.Etcd;
using ActorQuorum.PropertyTests.Commands;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>Readers and writers of index files must hold bounded memory, report it, and release it even when they end early.</summary>
internal sealed class IndexBufferProperties(Random random)
{
    private readonly ValueFixture _node = IndexFixture.Create(memoryBytes: 200_000);

    private KeyIndexRoot Index => _node.Store.View.Index;

    [PropertyTest("index-buffers", seeds: 2)]
    public static void Index_buffers_are_bounded_and_released(ulong seed) => new IndexBufferProperties(new((int)seed)).Run();

    private void Run()
    {
        _node.Fill(random.Next(600, 700), valueBytes: 10);
        _node.Fill(600, valueBytes: 70);
        _node.Flush();
        PoolMeter.Run(_ => StopReads());
        PoolMeter.Run(_ => StopUpkeep());
        PoolMeter.Run(ReadLargeBlocks);
        for (var key = 0; key < 3; key++) _node.Put($"z{key}" + random.GetHexString(random.Next(70_000, 90_000)), "");
        _node.Flush();
        PoolMeter.Run(meter =>
        {
            var run = (SortedRun)Index.Older.All[0];
            run.Heads(default).Max(_ => meter.HeldBytes).ShouldBeLessThan(64 << 10);
            run.Changes(0, KeyRange.All).Max(_ => meter.HeldBytes).ShouldBeLessThan(64 << 10);
        });
        for (var round = 0; round < 8; round++) PoolMeter.Run(_ => SortRows());
        WriteLargeRun();
        _node.Values.Files.Indexes.Where(file => file.HasReaders).Select(file => file.Number).ShouldBeEmpty();
    }

    private void StopReads()
    {
        var get = Txns.Get("k", ValueFixture.Key(random.Next(30, 60)), random.Pick(0, 500));
        get.RequestRange.SortTarget = RangeRequest.Types.SortTarget.Value;
        _node.Store.View.Query(Drive.Encode(get)).Error.ShouldBeNull();
        foreach (var range in (StoreRange[])[StoreRange.All, StoreRange.Of(ValueFixture.Key(random.Next(600)))])
        {
            using var watch = _node.Store.Watches.Open(new(range.Interval), 1, static () => { });
            watch.Read([], random.Next(1, 9), long.MaxValue);
        }

        using var lookup = new AscendingLookup(Index.Older);
        foreach (var key in Enumerable.Range(0, 50).Concat(Enumerable.Range(random.Next(100, 500), 50)))
            lookup.FindLive(KeyModel.ToBytes(ValueFixture.Key(key))).ShouldNotBeNull();
    }

    private void StopUpkeep()
    {
        Index.Older.FindCorruptFile().ShouldBeNull();
        using var digest = new DigestScan(_node.Store.View, _node.Store.Revision);
        digest.Advance(random.Next(1, 3000)).ShouldBeTrue();
        using var capture = _node.Store.Files.Capture();
        capture.WriteNext(new StateStream(), random.Next(100, 3000)).ShouldBeTrue();
        foreach (var emptied in (HashSet<int>[])[[], [.. _node.Values.Files.All.Select(file => file.Number)]])
        {
            var mover = new ValueMover(_node.Values) { FilesToEmpty = emptied };
            using var step = new MergeStep(_node.Values, Index.Older, new(0, 1), Index.Watermark) { Values = mover };
            step.Advance(random.Next(500, 3000));
            (mover.MovedBytes > 0).ShouldBe(emptied.Count > 0);
            mover.Place(KeyVersion.Put([1], null, 2, new byte[100])).ShouldNotBeNull("a large value must leave its row");
            mover.Release();
        }
    }

    /// <summary>The files only claim to have huge blocks. A reader must then keep just one of them open.</summary>
    private void ReadLargeBlocks(PoolMeter meter)
    {
        var files = Index.Older.Files;
        var cursorBytes = files.Max(file => file.Changes(0, KeyRange.All).Max(_ => meter.HeldBytes));
        var expected = Index.Older.Changes(0, KeyRange.All).Select(change => change.Revision).ToList();
        foreach (var file in files) file.Metadata.LargestBlockBytes = 2 << 20;
        var runs = new LayerStack([new SortedRun(files)]);
        List<long> revisions = [];
        foreach (var change in runs.Changes(0, KeyRange.All))
        {
            meter.HeldBytes.ShouldBeInRange(0, 2 * cursorBytes);
            revisions.Add(change.Revision);
        }

        ModelReads.RequireSame(revisions, expected, "the changes");
        using var lookup = new AscendingLookup(runs);
        for (var key = 0; key < 50; key++) lookup.FindLive(KeyModel.ToBytes(ValueFixture.Key(key))).ShouldNotBeNull();
        meter.HeldBytes.ShouldBe(0);
    }

    private void SortRows()
    {
        var key = new byte[random.Pick(100, 50_000)];
        var rows = random.Next(1, 200_000 / key.Length);
        using (var sorter = new RowSorter(_node.Values))
        {
            for (var left = rows; left > 0; left--)
            {
                random.NextBytes(key);
                sorter.Add(random.Next(), key, []);
            }

            sorter.Sort();
            sorter.ReadNext(out _);
            var leastBytes = (rows + 1) * key.Length;
            _node.Values.MaintenanceMemoryBytes.ShouldBeInRange(leastBytes, (leastBytes * 5 / 4) + 20_000);
        }

        _node.Values.MaintenanceMemoryBytes.ShouldBe(0);
    }

    private void WriteLargeRun()
    {
        var sortBytes = _node.Values.Options.SortBytes;
        using var writer = new SortedRunWriter(_node.Values, new(CompactedRevision.None), LayerStack.Empty) { FileBytes = 1 << 30 };
        for (var key = 0; key < 4 * sortBytes / 500; key++)
        {
            var version = KeyVersion.Put(KeyModel.ToBytes(ValueFixture.Key(key) + random.GetHexString(500)), null, 2, default);
            if (writer.MustEndBefore(version)) writer.EndFileAtOnce(version);
            writer.Add(version);
            _node.Values.MaintenanceMemoryBytes.ShouldBeInRange(0, sortBytes + 20_000);
        }

        writer.Files.Count.ShouldBeInRange(3, 5);
        var before = _node.Values.Files.Indexes.Count() - writer.Files.Count - 1;
        writer.Abandon();
        (_node.Values.MaintenanceMemoryBytes, _node.Values.Files.Indexes.Count()).ShouldBe((0, before));
    }
}
