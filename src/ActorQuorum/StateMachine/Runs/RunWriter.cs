using System.Runtime.InteropServices;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Runs;

/// <summary>
/// Writes versions into index files of a limited size, and leaves out what is compacted. The versions arrive by key, newest first.
/// </summary>
/// <remarks>
/// A file ends between two keys, unless one key has too many versions for it. The next file then lies below it for that key, as an older
/// run would. So each file is right by itself. The files stay open, and so are not deleted, until <see cref="Dispose"/>.
/// </remarks>
/// <param name="store">Gets the files.</param>
/// <param name="horizon">The oldest revision that must stay readable.</param>
/// <param name="below">The layers below the new run.</param>
internal sealed class RunWriter(ValueStore store, Horizon horizon, RunSet below) : IDisposable
{
    /// <summary>The memory of a version, besides its key and its value.</summary>
    private const int VersionBytes = 128;

    /// <summary>The versions of one key take at most this part of a file.</summary>
    private const int KeyDivisor = 4;

    private readonly List<KeyFile> _files = [];

    /// <summary>The readable versions of the current key. Only its oldest version tells whether the first one is a head.</summary>
    private readonly List<PlacedVersion> _kept = [];

    private KeyFileWriter? _file;
    private KeyVersion? _last;
    private long _keptBytes;
    private bool _isKeyComplete;

    /// <summary>The largest size of a file. A single version can exceed it.</summary>
    public long FileBytes { get; init; } = store.IndexFileBytes;

    /// <summary>The space to leave on the disk, besides the reserve. If negative, it may use that much of the reserve.</summary>
    public long KeptFreeBytes { get; init; }

    /// <summary>Returns where the value of a version is from now on. Null puts the value into its row.</summary>
    public Func<KeyVersion, ValueReference?> Place { get; init; } = static version => version.Reference;

    /// <summary>The complete files.</summary>
    public IReadOnlyList<KeyFile> Files => _files;

    public long WrittenBytes => _files.Sum(file => file.Summary.SizeBytes) + (_file?.File.SizeBytes ?? 0);

    /// <summary>Whether a file may end between the last version and the next.</summary>
    public bool CanEndBefore(KeyVersion next) => _last is not null && (!next.HasKey(_last.Key) || IsKeyTooLong(next));

    /// <summary>Whether the caller must call <see cref="EndFile"/> before it adds the next version.</summary>
    public bool MustEndBefore(KeyVersion next) => _last is not null && (next.HasKey(_last.Key) ? IsKeyTooLong(next) : IsFull());

    /// <summary>Returns the place between the last version and the next.</summary>
    public Cut GetCutBefore(KeyVersion next) =>
        next.HasKey(_last!.Key) ? new(next.Key, next.ModRevision) : new(KeyRange.Separate(_last.Key, next.Key).ToArray());

    /// <exception cref="Platform.Files.DiskFullException">The disk has no room.</exception>
    public void Add(KeyVersion version)
    {
        if (_last is not null && !version.HasKey(_last.Key)) EndKey(next: null);
        Invariant.Check(_last is null || version.ModRevision <= _last.ModRevision, "a key's versions are not ordered from new to old");
        _last = version;
        if (_isKeyComplete) return;
        var reference = Place(version);
        _kept.Add(new(version, reference));
        _keptBytes += VersionBytes + version.Key.Length + (reference is null ? version.ValueLength : 0);
        _isKeyComplete = version.ModRevision <= horizon.For(version.Key);
    }

    /// <summary>Completes the current file in steps, if it has any keys. It gives the size of each row.</summary>
    /// <param name="next">The version that follows, or null.</param>
    public IEnumerable<int> EndFile(KeyVersion? next)
    {
        if (_last is not null) EndKey(next is not null && next.HasKey(_last.Key) ? next : null);
        if (_file is null) yield break;
        foreach (var rowBytes in _file.Complete()) yield return rowBytes;
        _files.Add(_file.Result!);
        _file.Dispose();
        _file = null;
    }

    /// <summary>Like <see cref="EndFile"/>, for a caller that may wait.</summary>
    public void EndFileAtOnce(KeyVersion? next)
    {
        using var rows = EndFile(next).GetEnumerator();
        while (rows.MoveNext())
        {
        }
    }

    /// <summary>Makes sure that there is a file, even without keys. An index that once had files always has one.</summary>
    public void RequireFile()
    {
        if (_files.Count == 0) _file ??= new(store, KeptFreeBytes);
    }

    /// <summary>Deletes the files, because nothing will use them.</summary>
    public void Abandon()
    {
        _file?.Dispose();
        if (_file is not null) store.Files.Delete(_file.File);
        _file = null;
        foreach (var file in _files) store.Files.Delete(file.File);
        _files.Clear();
    }

    /// <summary>Lets the files be deleted. The published state must have them by now, if it is to use them.</summary>
    public void Dispose()
    {
        _file?.Dispose();
        _file?.File.State = ValueFileState.Sealed;
        foreach (var file in _files) file.File.State = ValueFileState.Sealed;
    }

    private bool IsKeyTooLong(KeyVersion next) =>
        !_isKeyComplete && KeyDivisor * _keptBytes >= FileBytes && next.ModRevision < _last!.ModRevision;

    /// <summary>It leaves room for the next key.</summary>
    private bool IsFull() =>
        (_file?.SizeBytes ?? 0) + _keptBytes >= FileBytes - (FileBytes / KeyDivisor) || _file?.BufferedBytes >= store.Options.SortBytes;

    /// <param name="next">The key's next version, if that goes to another file.</param>
    private void EndKey(KeyVersion? next)
    {
        var compacted = horizon.For(_last!.Key);
        var coversLive = next?.IsLive ?? _last.CoversLive;
        var replaced = next is null ? FindReplaced(_last) : Replaced.Of(next);

        // A compacted tombstone must still hide a live version in an older run.
        var oldest = _kept[^1].Version;
        if (!oldest.IsLive && oldest.ModRevision < compacted && !coversLive) _kept.RemoveAt(_kept.Count - 1);
        if (_kept.Count > 0)
        {
            _file ??= new(store, KeptFreeBytes);
            _file.AddKey(CollectionsMarshal.AsSpan(_kept), coversLive, replaced, compacted);
        }

        _kept.Clear();
        _keptBytes = 0;
        _isKeyComplete = false;
        _last = null;
    }

    /// <summary>A version from a file of the first format does not know what it has replaced.</summary>
    private Replaced FindReplaced(KeyVersion oldest)
    {
        if (_isKeyComplete || !oldest.CoversLive || Horizon.IsJournal(oldest.Key)) return default;
        if (oldest.Replaced.IsLive) return oldest.Replaced;
        var previous = below.FindLive(oldest.Key);
        Invariant.Check(previous is not null, $"a version of revision {oldest.ModRevision} covers a key that the older runs lack");
        return Replaced.Of(previous);
    }
}
