using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>A store with random limits, and its background work. A step of a merge can stay open while other things happen.</summary>
internal sealed class IndexDisk
{
    private readonly Random _random;
    private (MergeStep Step, ValueMover Mover)? _running;

    public IndexDisk(Random random, int level, bool hasCache = true)
    {
        _random = random;
        Node = new(new()
        {
            BatchBytes = random.Pick(1000, 50_000),
            FileBytes = random.Pick(16_000, 60_000, 1_000_000),
            BlockBytes = random.Pick(128, 256, 1024),
            IndexMemoryBytes = random.Pick(2000, 60_000, 400_000),
            CacheBytes = hasCache ? random.Pick(0, 20_000, 4 << 20) : 0,
        });
        var empty = new KeyValueStore();
        empty.RaiseLevel(1, level);
        Install(Node.Store, StateStream.Of(empty));
    }

    public ValueFixture Node { get; }

    public KeyIndexRoot Index => Node.Store.View.Index;

    /// <summary>Old views do not pin value files, so those must stay while the test reads one.</summary>
    public bool KeepsValueFiles { get; set; }

    private ValueFiles Files => Node.Values.Files;

    private MergePlanner Planner => new(Index, Node.Values);

    public static void Install(KeyValueStore store, StateStream state)
    {
        var restore = store.BeginRestore(store.View);
        restore.Read(state);
        restore.Install();
        restore.Release();
        store.NotifyPublished();
    }

    /// <summary>A snapshot does not replace one of the same entry.</summary>
    public void AddEntry() => Node.Apply(LeaseRequests.Revoke(999));

    public SnapshotFile Flush()
    {
        AddEntry();
        Node.Store.Files.SealIndex();
        var keepsRemovals = Index.Older.HasRangeTombstones && Files.GetFreeBytes() > int.MaxValue;
        var snapshot = Node.TakeSnapshot();
        Node.Publish();
        if (keepsRemovals) Index.Older.HasRangeTombstones.ShouldBeTrue("a snapshot must need no room for the tombstones of a large delete");
        (Index.UnwrittenBytes, Index.WaitingBytes, Index.Older.MemoryBytes, Index.TreeBytes.Sum).ShouldBe((0, 0, 0, 0));
        var unused = Files.Indexes.Where(file => !Node.Snapshots.RefersTo(file.Number) && file.State != ValueFileState.Open);
        var retired = Files.All.Where(file => file.State == ValueFileState.Retired && !KeepsValueFiles);
        foreach (var file in unused.Concat(retired).Where(file => !file.HasReaders).ToList()) Files.Delete(file);
        return snapshot;
    }

    public void Restart()
    {
        Flush();
        var before = Describe();
        _running = null;
        Node.Restart();
        Describe().ShouldBe(before);

        object Describe() => (Index.Sizes, Index.MeasuredAt, Node.Store.Level, string.Join(' ', Planner.Unfinished));
    }

    /// <summary>Merges for a while, sometimes on a disk that is almost full.</summary>
    public void Merge()
    {
        for (var turns = _random.Next(1, 10); turns > 0; turns--)
        {
            if (_running is null)
            {
                var choice = _random.OneIn(6) ? Planner.ChooseSweep(out _) : Planner.ChooseRoutine() ?? Planner.ChooseIdleMerge();
                if (choice is null) return;
                Begin(choice.Value, _ => _random.OneIn(3));
            }

            if (_random.OneIn(10)) AdvanceOnFullDisk();
            else Advance(_random.Pick(1, 2000, 100_000));
        }
    }

    /// <summary>
    /// Merges all layers into one, and empties all value files. Like a node, it moves values in every merge. The final merge can drop a
    /// value that an earlier one has copied, and a second sweep must then free that copy.
    /// </summary>
    public void Sweep()
    {
        SweepOnce();
        if (Node.FileBytes > Index.Older.FileBytes + Index.Older.All[0].Bytes.Values) SweepOnce();
    }

    public void StopMerge()
    {
        _running?.Step.Dispose();
        _running?.Mover.Release();
        _running = null;
    }

    public void CheckNothingLeaks()
    {
        StopMerge();
        Node.Values.WriteBuffer.WriteAll();
        Node.Values.Writer.Seal();
        var listed = Flush().References!.Files;
        Files.ListDirectory().Order().ShouldBe(listed.Order());
        Files.All.Concat(Files.Indexes).Count(file => file.HasReaders || file.State != ValueFileState.Sealed).ShouldBe(0);
        Files.All.Concat(Files.Indexes).Count(file => file.AppendHandle is not null).ShouldBe(0);
        (Node.Values.MaintenanceMemoryBytes, Node.Memory.ReservedBytes).ShouldBe((0, 0));
        Index.Older.FindCorruptFile().ShouldBeNull();
        Node.Disk.HasUnflushedBytes(ValueFixture.ValueDirectory).ShouldBeFalse("all files must be flushed");
        foreach (var file in Index.Older.Files)
            file.Metadata.SizeBytes.ShouldBeLessThan((2 * Node.Values.IndexFileBytes) + (12 * file.Metadata.LargestBlockBytes));
    }

    private void SweepOnce()
    {
        StopMerge();
        Flush();
        Node.Values.Writer.Seal();
        var emptied = Files.All.ToHashSet();
        var isFinal = false;
        for (var steps = 0; !isFinal || Planner.Unfinished.Any(); steps++)
        {
            steps.ShouldBeLessThan(50_000, "a sweep must end");
            Begin((isFinal ? Planner.ChooseRoutine() : Planner.ChooseSweep(out isFinal)).ShouldNotBeNull(), emptied.Contains);
            while (_running is not null) Advance(5000);
        }

        Index.Older.All.Length.ShouldBe(1);
        Planner.ChooseRoutine().ShouldBeNull();
        CheckNothingLeaks();
        Files.All.Intersect(emptied).ShouldBeEmpty();
    }

    private void Begin(MergeChoice choice, Func<ValueFile, bool> isEmptied)
    {
        var mover = new ValueMover(Node.Values) { FilesToEmpty = Files.All.Where(isEmptied).Select(file => file.Number).ToHashSet() };
        _running = (new(Node.Values, Index.Older, choice, Index.Watermark) { IsBounded = true, Values = mover }, mover);
    }

    private void AdvanceOnFullDisk()
    {
        var capacityBytes = Node.Disk.CapacityBytes;
        Node.Disk.CapacityBytes = Node.Disk.UsedBytes + _random.Next(5000);
        try
        {
            Advance(100_000);
        }
        catch (DiskFullException)
        {
            Files.Indexes.Count(file => file.State == ValueFileState.Open).ShouldBe(0, "a failed step must give its room back");
            StopMerge();
        }

        Node.Disk.CapacityBytes = capacityBytes;
    }

    private void Advance(int budgetBytes)
    {
        var (step, mover) = _running!.Value;
        var spentBytes = step.Advance(budgetBytes);
        if (step.Outputs is not { } outputs)
        {
            spentBytes.ShouldBeGreaterThanOrEqualTo(budgetBytes);
            return;
        }

        var written = new LayerStack(outputs).Files.Except(new LayerStack(step.Inputs).Files).ToList();
        if (step.IsBounded) written.Count.ShouldBeLessThanOrEqualTo(1);
        foreach (var file in written)
            file.Metadata.SizeBytes.ShouldBeLessThan((2 * step.FileBytes) + (12 * file.Metadata.LargestBlockBytes));
        foreach (var run in outputs.OfType<SortedRun>())
            run.Files.Select(file => KeyModel.ToText(file.Metadata.LowKey))
                .ShouldBeInOrder(SortDirection.Ascending, StringComparer.Ordinal);
        var notices = 0;
        Node.Store.Files.IndexChanges.Add(step, () => notices++);
        Node.Publish();
        Node.Publish();
        (notices, step.IsDisposed).ShouldBe((1, true));
        mover.OnPublished();
        Files.All.Count(file => file.State == ValueFileState.Open && file.AppendHandle is null).ShouldBe(0);
        mover.Release();
        _running = null;
    }
}
