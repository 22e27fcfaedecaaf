using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Runs;

namespace ActorQuorum.StateMachine.Merges;

/// <summary>
/// Replaces a damaged index file (docs/internals/storage.md, "A damaged index"). Members have different files, so it cuts the keys of the
/// damaged blocks out of all layers, and adds a run with another member's versions of them. It rewrites the rest of the file itself.
/// </summary>
/// <remarks>All methods run on the disk thread. The new files are not deleted until this object is disposed.</remarks>
internal sealed class RangeRepair : IDisposable
{
    private readonly ValueStore _store;
    private readonly KeyIndexRoot _index;
    private readonly IDisposable? _pin;
    private readonly HashSet<KeyFile> _damaged = [];
    private readonly ValueCopier _values;
    private readonly RunWriter _received;
    private readonly List<RunWriter> _writers;

    /// <summary>Reads the damaged files, to find the keys that they have lost.</summary>
    /// <param name="store">The files.</param>
    /// <param name="index">An index with a damaged file, and no trees that wait to be written.</param>
    /// <param name="attempt">Each attempt begins with another file, so that keys which no member has do not hold up the others.</param>
    public RangeRepair(ValueStore store, KeyIndexRoot index, int attempt)
    {
        Invariant.Check(!index.Older.HasTrees, "a repair began while a tree waits to be written");
        _store = store;
        _index = index;
        _pin = index.Older.Pin();
        _values = new(store, store.RequireRoom);
        _received = new(store, index.Horizon, RunSet.Empty);
        _writers = [_received];
        Keys = FindDamagedKeys(attempt);
        Next = new(Keys?.From ?? []);
    }

    /// <summary>The keys that another member must supply. Null if the damaged file's own versions are intact.</summary>
    public KeyRange? Keys { get; }

    /// <summary>The versions after this revision are in the tree, which stays as it is.</summary>
    public long Revision => _index.LayersRevision;

    /// <summary>The other member must not have compacted any further, or it lacks versions that the index or its tree needs.</summary>
    public Horizon MaxHorizon => new(Math.Min(_index.Oldest, Revision), Math.Min(_index.Horizon.Highest, Revision));

    /// <summary>The versions before this place have arrived.</summary>
    public Cut Next { get; private set; }

    public long ReceivedBytes { get; private set; }

    public ImmutableArray<ILayer> Inputs => _index.Older.All;

    /// <summary>Adds the next readable version of the keys.</summary>
    /// <exception cref="Platform.Files.DiskFullException">The disk has no room.</exception>
    public void Add(KeyVersion version)
    {
        ReceivedBytes += version.Key.Length + version.ValueLength;
        var isKeyComplete = version.ModRevision <= _index.Horizon.For(version.Key);
        Next = isKeyComplete ? new(KeyRange.After(version.Key)) : new(version.Key, version.ModRevision - 1);
        if (version.ValueLength > _store.Options.InlineBytes) version.MoveTo(_store, _values.Add(version.Value.Span).Location);
        Add(_received, version);
    }

    /// <summary>Returns what replaces the <see cref="Inputs"/>, or null if the versions do not fit this index.</summary>
    /// <exception cref="IOException">The disk has no room, or another block is damaged too.</exception>
    public ImmutableArray<ILayer>? Complete()
    {
        var repaired = RunSet.Empty;
        foreach (var layer in Inputs.Reverse()) repaired = repaired.WithNewest(Repair(layer, repaired));
        _received.EndFileAtOnce(next: null);
        if (repaired.Files.IsEmpty) _received.RequireFile();
        _received.EndFileAtOnce(next: null);
        _values.Complete();
        if (_received.Files.Count > 0) repaired = repaired.WithNewest(new FileRun(_received.Files));
        return repaired.NetKeys == _index.Older.NetKeys ? repaired.All : null;
    }

    /// <summary>Deletes the new files, and disposes this object.</summary>
    public void Abandon()
    {
        foreach (var writer in _writers) writer.Abandon();
        _values.Abandon();
        Dispose();
    }

    public void Dispose()
    {
        foreach (var writer in _writers) writer.Dispose();
        _values.Release();
        _pin?.Dispose();
    }

    private static void Add(RunWriter writer, KeyVersion version)
    {
        if (writer.MustEndBefore(version)) writer.EndFileAtOnce(version);
        writer.Add(version);
    }

    /// <summary>A file can have several slices, and all of them are rewritten.</summary>
    private static KeyRange? FindLostKeys(IGrouping<KeyFile, FileSlice> slices)
    {
        if (slices.Key.FindDamagedKeys() is not { } damaged) return null;
        var lost = slices.Select(slice => damaged.Intersect(slice.Range)).Where(keys => !keys.IsEmpty).ToList();
        return lost.Count == 0 ? null : lost.Aggregate((left, right) => left.Union(right));
    }

    /// <summary>Takes one damaged file, and those whose damage touches its keys. Later repairs take the others.</summary>
    private KeyRange? FindDamagedKeys(int attempt)
    {
        var files = Inputs.OfType<FileRun>().SelectMany(run => run.Slices).Where(slice => slice.File.File.IsDamaged)
            .GroupBy(slice => slice.File).Select(slices => (File: slices.Key, Keys: FindLostKeys(slices))).ToList();
        var first = attempt % Math.Max(1, files.Count);
        var found = files.Skip(first).Concat(files.Take(first));
        KeyRange? all = null;
        for (var count = -1; count != _damaged.Count;)
        {
            count = _damaged.Count;
            foreach (var (file, keys) in found)
            {
                if (keys is { } lost)
                {
                    if (all is { } earlier && !Touch(earlier, lost) && !IsReadToCutRemoval(earlier, file, lost)) continue;
                    all = all?.Union(lost) ?? lost;
                }

                _damaged.Add(file);
            }
        }

        return all;

        static bool Touch(KeyRange left, KeyRange right) => Widen(left).Overlaps(Widen(right));

        static KeyRange Widen(KeyRange keys) => keys.To is null ? keys : keys with { To = KeyRange.After(keys.To) };
    }

    /// <summary>
    /// Cutting keys out of a span of a <see cref="Removal"/> recounts the rest of that span in the layers below. Two corrupt ranges under
    /// one span must therefore be repaired together, because the repair of each range would fail to read the other.
    /// </summary>
    private bool IsReadToCutRemoval(KeyRange cut, KeyFile file, KeyRange lost) => Inputs
        .TakeWhile(layer => layer is not FileRun run || !run.Files.Contains(file))
        .OfType<Removal>().SelectMany(removal => removal.Spans)
        .Any(span => span.Keys.Overlaps(cut) && span.Keys.Overlaps(lost));

    private ILayer Repair(ILayer layer, RunSet below)
    {
        if (layer is Removal removal) return Keys is null ? removal : removal.Without(Keys.Value, below, _index.Sizes);
        var run = Keys is null ? (FileRun)layer : ((FileRun)layer).Without(Keys.Value);
        return run.With([.. run.Slices.SelectMany(slice => _damaged.Contains(slice.File) ? Rewrite(slice, below) : [slice])]);
    }

    private ImmutableArray<FileSlice> Rewrite(FileSlice slice, RunSet below)
    {
        var writer = new RunWriter(_store, _index.Horizon, below) { Place = version => ValueMover.Locate(_store, version) };
        _writers.Add(writer);
        foreach (var version in slice.Versions(default, IKeyRun.Newest)) Add(writer, version);
        writer.EndFileAtOnce(next: null);
        return new FileRun(writer.Files).Slices;
    }
}
