using System.Globalization;
using ActorQuorum.Durability.Log;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// Manages the snapshots in a data directory (docs/internals/formats.md, "A snapshot"). A file gets its final name only when it is complete
/// and durable. Only the newest snapshot is used, and older snapshots are deleted once they have no readers.
/// </summary>
internal sealed class SnapshotFiles(IFileSystem files, string directory, ulong clusterId, ValueStore? values = null)
{
    public const string PartSuffix = ".part";

    private const string Suffix = ".snap";
    private const int Digits = 16;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _readers = [];

    /// <summary>The snapshots that this process has read or written, and not deleted yet.</summary>
    private readonly Dictionary<string, SnapshotFile> _known = [];
    private volatile SnapshotFile? _newest;

    public SnapshotFile? Newest => _newest;

    /// <summary>If <see cref="Restore"/> skipped damaged snapshots, the exception for the newest one; otherwise null.</summary>
    public SnapshotDamagedException? SkippedDamage { get; private set; }

    public IFileSystem Files { get; } = files;

    public string Directory { get; } = directory;

    public ulong ClusterId { get; } = clusterId;

    /// <summary>Returns the path of the snapshot that ends at the given index. Zero-padding makes the names sort by index.</summary>
    public string GetPath(long index) => Path.Combine(Directory, index.ToString("D16", CultureInfo.InvariantCulture) + Suffix);

    /// <summary>
    /// Loads the newest valid snapshot into a state machine, skipping damaged snapshots and deleting partial files left by a crash.
    /// The caller must check that there is no gap between the snapshot and the log.
    /// </summary>
    /// <param name="beginRestore">Starts to restore the state machine. Not called if there is no snapshot.</param>
    /// <param name="notes">Receives messages for the operator.</param>
    public SnapshotFile? Restore(Func<IStateRestore> beginRestore, ICollection<string> notes)
    {
        Files.CreateDirectory(Directory);
        // The previous process may have crashed between renaming a file and flushing the directory.
        Files.FlushDirectory(Directory);
        foreach (string path in ListNewestFirst(notes))
        {
            try
            {
                _known[path] = _newest = Read(path, beginRestore, notes);
                break;
            }
            catch (SnapshotDamagedException damage)
            {
                SkippedDamage ??= damage;
                notes.Add($"Skipped a damaged snapshot. Trying an older one. {damage.Message}");
            }
        }

        return _newest;
    }

    public string GetTempPath(long index) => GetPath(index) + SegmentFile.TempSuffix;

    public SnapshotWriter Begin(SnapshotHeader header)
    {
        Files.Delete(GetTempPath(header.Metadata.Index));
        return new SnapshotWriter(Files.Open(GetTempPath(header.Metadata.Index), create: true), header);
    }

    /// <summary>Deletes the newest snapshot unless it is being read. An in-memory node needs a snapshot only while sending it.</summary>
    public void DeleteNewest()
    {
        lock (_gate)
        {
            if (_newest is null || _readers.ContainsKey(_newest.Path))
                return;
            Files.Delete(_newest.Path);
            _known.Remove(_newest.Path);
            _newest = null;
        }
    }

    /// <summary>Returns the path of a piece of a snapshot that is being received from the leader.</summary>
    public string GetPartPath(ulong transfer, string piece = "") =>
        Path.Combine(Directory, transfer.ToString("x16", CultureInfo.InvariantCulture) + piece + PartSuffix);

    public void DeleteParts(IReadOnlySet<string>? except)
    {
        foreach (string name in Files.List(Directory))
        {
            if (name.EndsWith(PartSuffix, StringComparison.Ordinal) && except?.Contains(Path.Combine(Directory, name)) != true)
                Files.Delete(Path.Combine(Directory, name));
        }
    }

    /// <summary>
    /// Durably renames a complete, flushed snapshot to its final name. If a snapshot with the same or a higher index already exists,
    /// deletes the temporary file instead. One with the same index is replaced if nobody reads it and values may have moved.
    /// Returns the newest snapshot.
    /// </summary>
    public SnapshotFile Commit(SnapshotHeader header, string tempPath, long sizeBytes, SnapshotReferences? references = null)
    {
        var snapshot = new SnapshotFile(GetPath(header.Index), header, sizeBytes) { References = references };
        if (RenameUnlessObsolete(snapshot, tempPath) is { } newest)
        {
            Files.Delete(tempPath);
            return newest;
        }

        Files.FlushDirectory(Directory);
        return _newest = snapshot;
    }

    /// <summary>Whether a snapshot on the disk refers to a value file.</summary>
    public bool RefersTo(int valueFile)
    {
        lock (_gate) return _known.Values.Any(snapshot => snapshot.References?.Files.Contains(valueFile) == true);
    }

    public bool IsBeingRead(SnapshotFile snapshot)
    {
        lock (_gate) return _readers.ContainsKey(snapshot.Path);
    }

    /// <summary>Whether a commit would replace a discarded file that is still being read, which Windows does not allow.</summary>
    public bool WouldReplaceOpenFile(long index)
    {
        lock (_gate) return _newest?.Header.Index != index && _readers.ContainsKey(GetPath(index));
    }

    /// <summary>
    /// Stops offering a snapshot that a follower reported as damaged. The file is kept until a new snapshot replaces it, because a
    /// restart may still need it.
    /// </summary>
    public void Discard(SnapshotFile snapshot) => Interlocked.CompareExchange(ref _newest, null, snapshot);

    /// <summary>Deletes all snapshots except the newest and those being read.</summary>
    public void DeleteOlder()
    {
        bool isChanged = false;
        lock (_gate)
        {
            foreach (string name in _newest is null ? [] : Files.List(Directory))
            {
                string path = Path.Combine(Directory, name);
                if (ParseIndex(name) is null || path == _newest!.Path || _readers.ContainsKey(path))
                    continue;
                Files.Delete(path);
                _known.Remove(path);
                isChanged = true;
            }
        }

        if (isChanged)
            Files.FlushDirectory(Directory);
    }

    /// <summary>
    /// Opens a snapshot for reading in format 1, and protects it from deletion until the matching call to <see cref="Release"/>.
    /// </summary>
    public IFile Open(SnapshotFile snapshot)
    {
        lock (_gate)
        {
            IFile file = Files.OpenRead(snapshot.Path);
            _readers[snapshot.Path] = _readers.GetValueOrDefault(snapshot.Path) + 1;

            // Another snapshot with the same index may have replaced the file since the caller chose it.
            return _known.GetValueOrDefault(snapshot.Path) is { References: not null } current
                ? new ExpandedSnapshot(file, current, values!)
                : file;
        }
    }

    public void Release(SnapshotFile snapshot)
    {
        lock (_gate)
        {
            int readers = _readers.GetValueOrDefault(snapshot.Path) - 1;
            if (readers > 0)
                _readers[snapshot.Path] = readers;
            else
                _readers.Remove(snapshot.Path);
        }
    }

    /// <summary>Returns the index from a file name, or null if the file is not a snapshot.</summary>
    public static long? ParseIndex(string name) =>
        name.Length == Digits + Suffix.Length && name.EndsWith(Suffix, StringComparison.Ordinal)
        && long.TryParse(name.AsSpan(0, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out long index) && index > 0
            ? index
            : null;

    /// <summary>Returns the snapshot that makes this one obsolete, or null if it was renamed.</summary>
    private SnapshotFile? RenameUnlessObsolete(SnapshotFile snapshot, string tempPath)
    {
        lock (_gate)
        {
            if (_newest is { } newest && newest.Header.Index >= snapshot.Header.Index
                && (newest.Path != snapshot.Path || (snapshot.References ?? newest.References) is null || IsBeingRead(newest)))
                return newest;
            Files.Rename(tempPath, snapshot.Path);
            _known[snapshot.Path] = snapshot;
            return null;
        }
    }

    private List<string> ListNewestFirst(ICollection<string> notes)
    {
        var found = new List<string>();
        foreach (string name in Files.List(Directory))
        {
            string path = Path.Combine(Directory, name);
            if (ParseIndex(name) is not null)
            {
                found.Add(path);
            }
            else if (name.EndsWith(SegmentFile.TempSuffix, StringComparison.Ordinal))
            {
                Files.Delete(path);
                notes.Add($"Deleted {path}, an incomplete file left by a crash.");
            }
        }

        found.Reverse();
        return found;
    }

    private SnapshotFile Read(string path, Func<IStateRestore> beginRestore, ICollection<string> notes)
    {
        // Verify only the block checksums. The SHA-256 hash is needed only for files that were copied from elsewhere.
        IFile file = Files.OpenRead(path);
        long sizeBytes = file.Length;
        using var reader = new SnapshotReader(file, path, withHash: false);
        if (reader.Header.ClusterId != ClusterId)
        {
            throw new DataDirectoryException(
                $"{path} is a snapshot of cluster {reader.Header.ClusterId:x16}, but this node belongs to cluster {ClusterId:x16}. "
                + "Move the file away. Nothing was changed.");
        }

        if (GetPath(reader.Header.Metadata.Index) != path)
            throw reader.Damaged($"its name does not match its content, which ends at entry {reader.Header.Metadata.Index}");

        // The values of a format 1 snapshot are copied into new files, so first delete any earlier copy.
        if (!reader.Header.HasReferences && SkippedDamage is null) values?.Files.DeleteUnopened();
        IStateRestore restore = beginRestore();
        try
        {
            SnapshotReferences? references = SnapshotFile.ReadState(reader, restore, values, notes);
            restore.Install();
            return new SnapshotFile(path, reader.Header, sizeBytes) { References = references };
        }
        finally
        {
            restore.Release();
        }
    }
}
