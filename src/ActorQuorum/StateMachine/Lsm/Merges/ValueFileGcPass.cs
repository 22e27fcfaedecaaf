using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.Merges;

/// <summary>
/// One garbage collection pass over the value files, which hold the store's large values. It empties the files that have the most garbage.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>A first scan of the index measures the live bytes in each sealed (completely written) file. A sealed file gets no new values, so a
/// file that is found unused stays unused.</item>
/// <item>The sparsest files are chosen, within the free disk space.</item>
/// <item>A second scan copies their live values to a new file, and the old files are retired, to be deleted after the next snapshot.</item>
/// </list>
/// Scanning avoids any bookkeeping when a version is dropped or the state is replaced. If the index is in SSTables, only the choice is made
/// here, and a merge moves the values. All steps run on the thread that writes values.
/// </remarks>
/// <param name="values">The store.</param>
/// <param name="mergesBelowBytes">Smaller files are emptied even if they have no garbage.</param>
internal sealed class ValueFileGcPass(ValueStore values, long mergesBelowBytes)
{
    /// <summary>
    /// A file with a larger live fraction is left alone, so that after a pass the garbage is at most a third of the live bytes.
    /// </summary>
    private const double MaxUsedFraction = 0.75;

    private const double MaxUsedFractionIfUrgent = 15.0 / 16;

    /// <summary>
    /// Limits the extra disk space of a pass, during which the old files still exist. A pass takes no further file once it has
    /// chosen the live bytes divided by this number, or <see cref="MinFiles"/> files if that is more. The last file may exceed that limit,
    /// because a file that is larger than the limit, as after the store has shrunk, would otherwise never be emptied.
    /// </summary>
    private const int StoreDivisor = 8;
    private const int MinFiles = 4;

    private readonly Dictionary<int, long> _usedBytes = [];
    private readonly List<(StoredValue Value, ReadOnlyMemory<byte> Bytes)> _batch = [];

    /// <summary>The files that this pass may still empty, by number. Null before the first step.</summary>
    private Dictionary<int, ValueFile>? _files;
    private ValueScan _scan = new();
    private bool _isMoving;

    /// <summary>
    /// The value of <see cref="ValueFiles.HoldCount"/> when the pass began. It changes when a snapshot that is being received starts to
    /// reuse a file.
    /// </summary>
    private long _holdCount;

    /// <summary>
    /// The disk space to leave for the next snapshot. The previous snapshot still refers to the emptied files, so they can be deleted only
    /// after a new one is written.
    /// </summary>
    public long SnapshotBytes { get; init; }

    /// <summary>Whether the disk is so full that even a little garbage is worth copying a file.</summary>
    public bool IsUrgent { get; init; }

    /// <summary>
    /// The files up to this number are emptied even if they have no garbage. A purge sets it in order to remove deleted data from the disk.
    /// </summary>
    public int EmptiesUpTo { get; init; }

    public bool IsFinished { get; private set; }

    public int RetiredFiles { get; private set; }

    public long RetiredBytes { get; private set; }

    public long MovedBytes { get; private set; }

    /// <summary>Performs the next step, and returns its cost in bytes.</summary>
    /// <param name="getIndex">
    /// Returns the published index. It is a delegate because the index must be read after the candidate files are listed.
    /// </param>
    /// <param name="budgetBytes">The cost at which the step ends.</param>
    public long Advance(Func<KeyIndexRoot> getIndex, long budgetBytes)
    {
        if (_files is null)
        {
            values.Writer.Seal();
            _files = values.Files.All.Where(file => file.State == ValueFileState.Sealed).ToDictionary(file => file.Number);
            _holdCount = values.Files.HoldCount;
        }

        // Abandon the pass if a snapshot that is being received has started to reuse existing files. The scan does not see that snapshot's
        // references, so it could retire a file that the snapshot needs.
        if (_holdCount != values.Files.HoldCount) _files.Clear();

        // SSTables are immutable, so only a merge can move the values that they refer to.
        var index = getIndex();
        IsFinished = index.HasFiles;
        if (IsFinished) return 0;
        var spentBytes = _scan.Advance(index, budgetBytes, _isMoving ? ReadValueToMove : CountUsedBytes);

        // If the disk is full, end the pass.
        if (values.Writer.TryWrite(_batch)) MovedBytes += _batch.Sum(item => item.Bytes.Length);
        else _files.Clear();
        _batch.Clear();
        if (_scan.IsFinished && _isMoving) Retire([.. _files.Values]);
        else if (_scan.IsFinished) Choose(values.Files.GetFreeBytes());
        IsFinished = _files.Count == 0;
        return spentBytes;
    }

    /// <summary>
    /// Returns the value files that are worth emptying when the index is in SSTables, which record the bytes that they use in each value
    /// file.
    /// </summary>
    public IEnumerable<int> Choose(IEnumerable<ValueFile> candidates, LayerStack runs, long freeBytes)
    {
        foreach (var (number, use) in runs.Files.SelectMany(run => run.Metadata.ValueFiles))
            _usedBytes[number] = _usedBytes.GetValueOrDefault(number) + use.UsedBytes;
        _files = candidates.Where(file => _usedBytes.ContainsKey(file.Number)).ToDictionary(file => file.Number);
        Choose(freeBytes);
        return _files.Keys;
    }

    private long CountUsedBytes(KeyVersion version, ValueReference value)
    {
        var number = ValueFiles.GetNumber(value.Location);
        _usedBytes[number] = _usedBytes.GetValueOrDefault(number) + value.Length;
        return 0;
    }

    private void Choose(long freeBytes)
    {
        Retire([.. _files!.Values.Where(file => !_usedBytes.ContainsKey(file.Number))]);
        var limitBytes = Math.Max(_usedBytes.Values.Sum() / StoreDivisor, MinFiles * values.Options.FileBytes);
        freeBytes -= values.Options.ReserveBytes + SnapshotBytes;

        // A purge (EmptiesUpTo) must copy all values, so give it a larger limit. It then needs fewer passes, each of which rewrites the
        // whole index if there are SSTables.
        if (EmptiesUpTo > 0) limitBytes = Math.Max(limitBytes, freeBytes / 4);
        var chosenBytes = 0L;
        foreach (var file in _files.Values.OrderBy(GetUsedFraction).ToList())
        {
            var isWanted = GetUsedFraction(file) <= (IsUrgent ? MaxUsedFractionIfUrgent : MaxUsedFraction)
                || file.SizeBytes < mergesBelowBytes
                || file.Number <= EmptiesUpTo;
            var fits = chosenBytes + _usedBytes[file.Number] <= (IsUrgent && chosenBytes == 0 ? freeBytes : freeBytes / 2);
            if (isWanted && fits && chosenBytes < limitBytes) chosenBytes += _usedBytes[file.Number];
            else _files.Remove(file.Number);
        }

        _scan = new();
        _isMoving = true;
    }

    private double GetUsedFraction(ValueFile file) => (double)_usedBytes[file.Number] / Math.Max(1, file.SizeBytes);

    private long ReadValueToMove(KeyVersion version, ValueReference value)
    {
        var number = ValueFiles.GetNumber(value.Location);
        if (!_files!.ContainsKey(number)) return 0;
        try
        {
            _batch.Add((version, version.Read(fillsCache: false)));
        }
        catch (ValueUnavailableException)
        {
            // The read has already reported the corruption. Keep the file until the value is repaired.
            _files.Remove(number);
        }

        return value.Length;
    }

    private void Retire(List<ValueFile> files)
    {
        foreach (var file in files)
        {
            file.State = ValueFileState.Retired;
            RetiredFiles++;
            RetiredBytes += file.SizeBytes;
            _files!.Remove(file.Number);
        }
    }
}
