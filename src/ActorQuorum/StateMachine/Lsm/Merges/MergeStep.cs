using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.Merges;

/// <summary>A range of adjacent LSM layers to merge.</summary>
/// <param name="First">The position of the newest layer.</param>
/// <param name="Count">The number of layers.</param>
/// <param name="IsContinuation">Whether the first layer is the output of this merge's earlier steps.</param>
internal readonly record struct MergeChoice(int First, int Count, bool IsContinuation = false)
{
    public int End => First + Count;
}

/// <summary>
/// One step of a merge (LSM compaction), or the flush of a memtable. A step merge-sorts the lowest keys of its input layers into one new
/// SSTable, omitting compacted versions, and cuts those keys off the inputs.
/// </summary>
/// <remarks>
/// The result is a valid index, and its output run records how many of the layers below it are remaining inputs. A merge therefore has no
/// other state between steps, needs little extra disk space, and resumes after a restart. The new files are protected from deletion until
/// this object is disposed, by which time the published state must refer to them.
/// </remarks>
internal sealed class MergeStep : IDisposable
{
    /// <summary>The cost of a row in addition to its key, for the budget of <see cref="Advance"/>.</summary>
    private const int RowBytes = 8;

    /// <summary>
    /// A step ends after reading this many files' worth of data, even if it has written nothing because all those versions were compacted.
    /// Input files can be deleted only between steps, so a longer step would delay freeing their space.
    /// </summary>
    private const int MaxReadFiles = 4;

    private readonly ValueStore _store;

    /// <summary>
    /// The inputs and the layers below them. Newer layers are excluded, so that the step does not keep a memtable in memory.
    /// </summary>
    private readonly LayerStack _layers;
    private readonly bool _isContinuation;

    /// <summary>Whether the index has SSTables other than those that this step reads.</summary>
    private readonly bool _hasOtherFiles;
    private readonly CompactionWatermark _watermark;
    private readonly KeySizes _sizes;
    private readonly IDisposable? _pin;
    private SortedRunWriter? _writer;
    private IEnumerator<int>? _rows;
    private long _memoryBytes;
    private volatile bool _isDisposed;

    /// <param name="store">Gets the new files.</param>
    /// <param name="index">All layers.</param>
    /// <param name="choice">The layers to merge.</param>
    /// <param name="watermark">The oldest revision that must stay readable.</param>
    public MergeStep(ValueStore store, LayerStack index, MergeChoice choice, CompactionWatermark watermark)
    {
        _store = store;
        _layers = index.From(choice.First);
        _isContinuation = choice.IsContinuation;
        _hasOtherFiles = index.All.Where((_, at) => at < choice.First + FirstSource || at >= choice.End)
            .Any(layer => layer is SortedRun { Slices.IsEmpty: false });
        _watermark = watermark;
        _sizes = new() { MinDiskBytes = store.Options.InlineBytes + 1 };
        _pin = _layers.Pin();
        Inputs = index.All[choice.First..choice.End];
        FileBytes = store.IndexFileBytes;
        Invariant.Check(!choice.IsContinuation || EarlierOutput!.PendingInputs == choice.Count - 1, "a merge continues with other inputs");
    }

    public ImmutableArray<ILayer> Inputs { get; }

    /// <summary>The layers that replace the inputs. Null until the step is complete.</summary>
    public ImmutableArray<ILayer>? Outputs { get; private set; }

    /// <summary>
    /// Whether the step stops after one file. If false, it completes the whole merge. That is required for a memtable.
    /// </summary>
    public bool IsBounded { get; init; }

    /// <inheritdoc cref="SortedRunWriter.FileBytes"/>
    public long FileBytes { get; init; }

    /// <inheritdoc cref="SortedRunWriter.KeptFreeBytes"/>
    public long KeptFreeBytes { get; init; }

    /// <summary>Relocates values out of sparse value files during the merge. If null, no value is moved.</summary>
    public ValueMover? Values { get; init; }

    public bool IsDisposed => _isDisposed;

    private SortedRun? EarlierOutput => _isContinuation ? (SortedRun)Inputs[0] : null;

    /// <summary>
    /// The position of the first input that is read. A continued merge does not read its own earlier output, which is at position zero.
    /// </summary>
    private int FirstSource => _isContinuation ? 1 : 0;

    /// <summary>Continues until the budget is spent, and returns the bytes spent. After an exception, the step cannot continue.</summary>
    /// <exception cref="DiskFullException">The disk is full.</exception>
    /// <exception cref="ValueUnavailableException">An input is corrupt.</exception>
    public long Advance(long budgetBytes)
    {
        try
        {
            _rows ??= Begin();
            var writtenBefore = _writer!.WrittenBytes;
            var spentBytes = 0L;
            while (spentBytes < budgetBytes && _rows.MoveNext()) spentBytes += RowBytes + _rows.Current;
            return Math.Max(spentBytes, _writer.WrittenBytes - writtenBefore);
        }
        catch (IOException failure) when (failure is DiskFullException or ValueUnavailableException)
        {
            _writer?.Abandon();
            throw;
        }
    }

    public void Dispose()
    {
        _rows?.Dispose();
        _writer?.Dispose();
        _pin?.Dispose();
        _store.AddMaintenanceMemory(-Interlocked.Exchange(ref _memoryBytes, 0));
        _isDisposed = true;
    }

    private IEnumerator<int> Begin()
    {
        // Estimate the writer's memory as that of one more input.
        _memoryBytes = Inputs.OfType<SortedRun>().Sum(run => run.CursorBytes) * (Inputs.Length + 1) / Inputs.Length;
        _store.AddMaintenanceMemory(_memoryBytes);
        _writer = new(_store, _watermark, _layers.From(Inputs.Length))
        {
            FileBytes = FileBytes,
            KeptFreeBytes = KeptFreeBytes,
            LocateValue = Values is null ? version => ValueMover.Locate(_store, version) : Values.Place,
        };
        return Copy(_writer).GetEnumerator();
    }

    /// <summary>Performs the merge as an iterator, which yields the cost of each row so that <see cref="Advance"/> can pause it.</summary>
    private IEnumerable<int> Copy(SortedRunWriter writer)
    {
        var copiedBytes = new StoredBytes[Inputs.Length - FirstSource];
        using var versions = new SortedMerge<KeyVersion>(Enumerable.Range(FirstSource, copiedBytes.Length).Select(Read), SortedMerge.ByKey);
        byte[]? lastKey = null;
        var lastSource = -1;
        var readBytes = 0L;
        while (versions.MoveNext())
        {
            var next = versions.Current;
            var hasReadEnough = IsBounded && readBytes >= MaxReadFiles * FileBytes;
            if (hasReadEnough ? writer.CanEndBefore(next) : writer.MustEndBefore(next))
            {
                var cut = writer.GetCutBefore(next);
                foreach (var rowBytes in writer.EndFile(next)) yield return rowBytes;
                if (IsBounded)
                {
                    Complete(writer, [.. copiedBytes.Select((bytes, source) => CutInput(FirstSource + source, cut, bytes))]);
                    yield break;
                }
            }

            var movedBefore = Values?.MovedBytes ?? 0;
            writer.Add(next);
            copiedBytes[versions.Source] += _sizes.Measure(next, withKey: versions.Source != lastSource || !next.HasKey(lastKey));
            lastKey = next.Key;
            lastSource = versions.Source;
            var sizeBytes = next.Key.Length + (next.Reference is null ? next.ValueLength : 0);
            readBytes += RowBytes + sizeBytes;
            yield return sizeBytes + (int)((Values?.MovedBytes ?? 0) - movedBefore);
        }

        foreach (var rowBytes in writer.EndFile(next: null)) yield return rowBytes;

        // An index that has had SSTables must keep at least one, so write an empty file if no other remains.
        writer.Complete(requiresFile: !_hasOtherFiles);
        Complete(writer, rest: []);
    }

    private IEnumerable<KeyVersion> Read(int at) => Inputs[at] is Memtable tree ? tree.KeptVersions(_watermark) : _layers.VersionsOf(at);

    /// <summary>Returns the part of an input that remains to be merged after the position <paramref name="cut"/>.</summary>
    private ILayer CutInput(int at, CutPoint cut, StoredBytes copiedBytes)
    {
        if (Inputs[at] is not RangeTombstone rangeTombstone) return ((SortedRun)Inputs[at]).After(cut, copiedBytes);

        // Versions are merged newest first, so if the delete is newer than the cut's revision, the cut key's tombstone has already been
        // copied.
        var end = rangeTombstone.LastRevision > cut.Revision ? KeyRange.After(cut.Key) : cut.Key;
        return rangeTombstone.From(end, _layers.From(at + 1), _sizes);
    }

    private void Complete(SortedRunWriter writer, ImmutableArray<ILayer> rest)
    {
        Values?.Flush();
        var written = new SortedRun(writer.Files);
        var output = new SortedRun([.. EarlierOutput?.Slices ?? [], .. written.Slices], written.Bytes + (EarlierOutput?.Bytes ?? default),
            rest.Length);
        Outputs = output.Slices.IsEmpty && rest.IsEmpty ? [] : [output, .. rest];
    }
}
