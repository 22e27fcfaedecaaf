using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;
using static ActorQuorum.PropertyTests.Commands.Drive;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>
/// Fills and consumes a long queue of keys. Reads must skip the deleted keys without visiting them, and deletes and merges must stay within
/// their limits.
/// </summary>
internal sealed class QueueWorkloadProperties(Random random, bool hasFiles)
{
    private const long LeaseId = 7;
    private const int MaxLookupBlocks = 12;

    private readonly int _length = random.Next(3000, 4000);
    private readonly ValueFixture _node = new(new()
    {
        BatchBytes = 1000, FileBytes = random.Pick(40_000, 1 << 20), BlockBytes = 256, IndexMemoryBytes = 64_000,
        CacheBytes = random.Pick(0, 20_000, 1 << 20),
    });

    private KeyIndexRoot Index => _node.Store.View.Index;

    [PropertyTest("index-queue-workload", seeds: 12)]
    public static void A_consumed_queue_does_not_slow_reads_or_merges(ulong seed) =>
        new QueueWorkloadProperties(new((int)seed), hasFiles: seed % 3 != 0).Run();

    private static string GetKey(int number) => $"q{number:0000}";

    private static int CountNodes(IndexNode node) =>
        node is IndexBranch branch ? 1 + branch.Children.ToArray().Sum(child => CountNodes(child.Node)) : 1;

    private void Run()
    {
        _node.Apply(LeaseRequests.Grant(LeaseId, 60));
        Apply(Enumerable.Range(0, _length).Select(number => Txns.Put(GetKey(number), new('v', 60), lease: LeaseId)));
        _node.Store.Files.WantsIndexFiles.ShouldBeTrue();
        if (hasFiles) _node.Flush();
        CountSteps(() => Scan(ModelRange.All).ShouldBe(_length)).ShouldBeInRange(_length, 2 * _length);
        CountSteps(() => Scan(ModelRange.All, revision: 1).ShouldBe(0)).ShouldBeInRange(_length - 1, 2 * _length);
        CountSteps(() => Scan(new("a", "b"), revision: 1).ShouldBe(0)).ShouldBeLessThan(MaxLookupBlocks);
        var lease = Index.Leases.Find(LeaseId)!;
        CountSteps(() => Index.GetLeaseKeys(lease).Count().ShouldBe(_length)).ShouldBeInRange(_length, 2 * _length);
        CountSteps(() => Index.FindLeaseKey(lease, [], _ => false)).ShouldBeInRange(1, MaxLookupBlocks);
        (Index.MeasureLoaded(Index.Versions().First()) > 0).ShouldBe(hasFiles);
        (_node.Store.Index.MeasureLoaded(Index.Versions().First()) > 0).ShouldBe(hasFiles);
        if (!hasFiles)
        {
            Thin();
            return;
        }

        _node.Store.Files.WantsIndexFiles.ShouldBeTrue();
        CheckLookups();
        Merge();
        Consume();
        Overwrite();
        _node.Compact();
        _node.Flush();
        _node.Measure();
        IndexDiskUsage.Of(Index).GarbageBytes.ShouldBeGreaterThan(Index.Older.UsedBytes * 3 / 4);
        Merge();
    }

    private void Apply(IEnumerable<RequestOp> operations)
    {
        foreach (var part in operations.Chunk(128)) _node.Apply(Command.Encode(CommandKind.Txn, Txns.Do(part)))!.Error.ShouldBeNull();
    }

    private int Scan(ModelRange range, long revision = IKeyReader.Newest)
    {
        var count = 0;
        foreach (var _ in Index.Scan(range.Interval, revision)) count++;
        return count;
    }

    /// <summary>The quota counts keys and not tree nodes, so a tree must shrink with its keys while frozen roots stay intact.</summary>
    private void Thin()
    {
        var numbers = Enumerable.Range(0, _length).ToArray();
        random.Shuffle(numbers);
        foreach (var part in numbers.Skip(random.Next(60, 120)).Chunk(200))
        {
            Apply(part.Select(number => Txns.Delete(GetKey(number))));
            _node.Put("z", "");
            var frozen = Index;
            _node.Compact();
            frozen.AllLayers.ScanNewest(KeyRange.All).Count().ShouldBe(frozen.Live);
            frozen.Node.Counts.Live.ShouldBe(Scan(ModelRange.All));
        }

        CountNodes(Index.Node).ShouldBeLessThan(Index.Live / 4);
    }

    private void CheckLookups()
    {
        var number = random.Next(_length);
        var key = KeyModel.ToBytes(GetKey(number));
        CountSteps(() => Index.FindLive(key).ShouldNotBeNull()).ShouldBeLessThan(MaxLookupBlocks);
        CountSteps(() => Index.Count(new ModelRange("a", GetKey(number)).Interval).ShouldBe(number)).ShouldBeLessThan(MaxLookupBlocks);
        Index.TryCount(ModelRange.All.Interval, revision: 3).ShouldBe(256);
        Index.TryListFirst(ModelRange.All.Interval, new KeyVersion[10]).ShouldBe(10);
        IndexDiskUsage.Of(Index).GarbageBytes.ShouldBe(0);

        // The keys of a lock come and go between two snapshots, so reads of their range must soon need no file.
        var empty = new ModelRange(GetKey(number) + "/", GetKey(number) + "0");
        Index.TryListFirst(empty.Interval, new KeyVersion[2]).ShouldBe(0);
        CountSteps(() => Index.Count(empty.Interval).ShouldBe(Scan(empty))).ShouldBe(1);
        for (var other = 0; other <= Math.Min(number, 600); other++)
            Index.Count((empty with { From = GetKey(number - other) }).Interval).ShouldBe(other + 1);
    }

    private void Consume()
    {
        var layers = Index.Older.All.Length;
        _node.Apply(Command.Encode(CommandKind.DeleteRange, Txns.Delete(GetKey(0), GetKey(20)).RequestDeleteRange));
        Index.Older.All.Length.ShouldBe(layers, "each layer slows all reads");
        var end = _length - random.Next(1, 20);
        if (random.OneIn(2))
        {
            Apply(Enumerable.Range(0, end).Select(number => Txns.Delete(GetKey(number))));
        }
        else
        {
            // A transaction with few ranges and at most 4096 keys counts as cheap, and may write all tombstones.
            var parts = Enumerable.Range(0, end).Chunk(random.Next(40, 150));
            if (random.OneIn(2)) Apply(parts.Select(part => Txns.Delete(GetKey(part[0]), GetKey(part[^1] + 1))));
            else _node.Apply(Command.Encode(CommandKind.DeleteRange, Txns.Delete(GetKey(0), GetKey(end)).RequestDeleteRange));
            (Index.TreeBytes.Keys + Index.Older.MemoryBytes).ShouldBeLessThan(2 * _node.Values.Options.RangeTombstoneThresholdBytes);
            Index.Older.All.Length.ShouldBeLessThanOrEqualTo(layers + 3, "one removal, between two trees");
            Index.Older.All.OfType<RangeTombstone>().Single().Spans.Length.ShouldBeInRange(end / 100, end / 10);
        }

        _node.Flush();
        CountSteps(() => Scan(ModelRange.All).ShouldBe(_length - end)).ShouldBeLessThan(700);
        CountSteps(() => Index.FindLeaseKey(Index.Leases.Find(LeaseId)!, [], _ => false).ShouldBe(KeyModel.ToBytes(GetKey(end))))
            .ShouldBeLessThan(2000);
    }

    /// <summary>A read of an old revision must not visit each version of a busy key.</summary>
    private void Overwrite()
    {
        for (var left = 800; left > 0; left--) _node.Put("z", "");
        var revision = _node.Store.Revision - random.Next(800);
        CountSteps(() => Scan(new("y", "\0"), revision).ShouldBe(1)).ShouldBeLessThan(400);
    }

    private void Merge()
    {
        MergeChoice choice = new(0, Index.Older.All.Length);
        for (var steps = 0; choice.Count > 0; steps++)
        {
            steps.ShouldBeLessThan(_length / 20, "tiny files make each snapshot large");
            var step = new MergeStep(_node.Values, Index.Older, choice, Index.Watermark) { IsBounded = true };
            var spentBytes = step.Advance(1);
            if (step.Outputs is null) _node.Values.MaintenanceMemoryBytes.ShouldBePositive();
            var peakBytes = 0L;
            while (step.Outputs is null)
            {
                spentBytes += step.Advance(500);
                peakBytes = Math.Max(peakBytes, _node.Values.MaintenanceMemoryBytes);
            }

            var hasSorted = steps == 0 && Index.Live == _length;
            peakBytes.ShouldBeInRange(hasSorted ? 16 << 10 : 0, 3 * _node.Values.Options.SortBytes);
            spentBytes.ShouldBeLessThan(8 * step.FileBytes, "garbage leaves the disk only when its step ends");
            _node.Store.Files.IndexChanges.Add(step);
            _node.Publish();
            choice = _node.Plan().Unfinished.FirstOrDefault();
        }

        Scan(ModelRange.All).ShouldBe(Index.Live);
    }
}
