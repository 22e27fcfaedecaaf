using System.Globalization;
using ActorQuorum.Durability.Values;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// Manages the snapshot files in a data directory: loads the newest one at startup, commits new ones atomically, and deletes old ones.
/// </summary>
/// <remarks>
/// A file gets its final name only when it is complete and durable. Only the newest snapshot is used, and older snapshots are deleted once
/// they have no readers (docs/internals/formats.md, "A snapshot").
/// </remarks>
internal sealed class SnapshotFiles(IFileSystem files, string directory, ulong clusterId, ValueStore? values = null)
{
    public const string PartSuffix = ".part";

    private const string Suffix = ".snap";
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _readers = [];

    /// <summary>The snapshots that this process has read or written, and not deleted yet.</summary>
    private readonly Dictionary<string, SnapshotFile> _known = [];
    private volatile SnapshotFile? _newest;

    /// <summary>An old snapshot that could not be deleted because another process has it open, or null.</summary>
    private volatile string? _lockedOlderPath;

    public SnapshotFile? Newest => _newest;

    /// <summary>If <see cref="Restore"/> skipped corrupt snapshots, the exception for the newest one; otherwise null.</summary>
    public SnapshotDamagedException? SkippedCorruption { get; private set; }

    public IFileSystem Files { get; } = files;

    /// <summary>Deletes temporary files and the parts of transfers, and retries later if another process has them open.</summary>
    public DeferredFileDeleter Leftovers { get; } = new(files);

    public string Directory { get; } = directory;

    public ulong ClusterId { get; } = clusterId;

    /// <summary>Returns the path of the snapshot that ends at the given index. Zero-padding makes the names sort by index.</summary>
    public string GetPath(long index) => Path.Combine(Directory, NumberedFileName.Format(index, Suffix));

    /// <summary>
    /// Loads the newest valid snapshot into a state machine, skipping corrupt snapshots and deleting partial files left by a crash. The
    /// caller must check that there is no gap between the snapshot and the log.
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
            catch (SnapshotDamagedException corruption)
            {
                SkippedCorruption ??= corruption;
                notes.Add($"Skipped a corrupt snapshot. Trying an older one. {corruption.Message}");
            }
        }

        return _newest;
    }

    public string GetTempPath(long index) => GetPath(index) + SegmentFile.TempSuffix;

    /// <summary>Creates the temporary file of a new snapshot.</summary>
    /// <exception cref="FileHeldException">Another process has the file of an earlier attempt open.</exception>
    public SnapshotWriter Begin(SnapshotHeader header)
    {
        string path = GetTempPath(header.Metadata.Index);
        return Leftovers.Delete(path) ? new SnapshotWriter(Files.Open(path, create: true), header) : throw new FileHeldException(path);
    }

    /// <summary>
    /// Opens a part (one of the temporary files of a snapshot that is being received) for appending. If an old file of that name is still
    /// waiting to be deleted, this method waits for the deletion.
    /// </summary>
    public IFile OpenPart(string path)
    {
        if (Leftovers.Contains(path)) LockedFileRetry.Wait(path, () => Leftovers.Delete(path), Files.Pause);
        return Files.Open(path, create: true);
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

    /// <summary>Deletes the files of snapshot transfers, except the given paths.</summary>
    public void DeleteParts(IReadOnlySet<string>? except)
    {
        foreach (string name in Files.List(Directory))
        {
            if (name.EndsWith(PartSuffix, StringComparison.Ordinal) && except?.Contains(Path.Combine(Directory, name)) != true)
                Leftovers.Delete(Path.Combine(Directory, name));
        }
    }

    /// <summary>
    /// Durably renames a complete, flushed snapshot to its final name, and returns the newest snapshot. If a snapshot with the same or a
    /// higher index exists, the temporary file is deleted instead.
    /// </summary>
    /// <remarks>
    /// There is one exception. A snapshot with the same index is replaced if it has no readers and either of the two refers to value files.
    /// Garbage collection moves values to new files, and the old files can be deleted only once no snapshot refers to them.
    /// </remarks>
    /// <exception cref="FileHeldException">
    /// Another process keeps one of the files open for longer than <paramref name="maxWait"/>.
    /// </exception>
    public SnapshotFile Commit(
        SnapshotHeader header, string tempPath, long sizeBytes, SnapshotReferences? references = null, TimeSpan? maxWait = null)
    {
        var snapshot = new SnapshotFile(GetPath(header.Index), header, sizeBytes) { References = references };
        SnapshotFile? newest = null;
        LockedFileRetry.Wait(snapshot.Path, () => TryRenameUnlessObsolete(snapshot, tempPath, out newest), Files.Pause, maxWait);
        if (newest is not null)
        {
            Leftovers.Delete(tempPath);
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

    /// <summary>
    /// Whether committing a snapshot with this index would replace a file that <see cref="Discard"/> has discarded but that is still being
    /// read. Windows does not allow that.
    /// </summary>
    public bool WouldReplaceOpenFile(long index)
    {
        lock (_gate) return _newest?.Header.Index != index && _readers.ContainsKey(GetPath(index));
    }

    /// <summary>
    /// Stops offering a snapshot that was found to be corrupt or missing. The file is kept until a new snapshot replaces it, because a
    /// restart may still need it.
    /// </summary>
    public void Discard(SnapshotFile snapshot) => Interlocked.CompareExchange(ref _newest, null, snapshot);

    /// <summary>Retries deleting the files that other processes had open, and returns those that still cannot be deleted.</summary>
    public List<string> DeleteLeftovers()
    {
        if (_lockedOlderPath is not null) DeleteOlder();
        return _lockedOlderPath is { } older ? [older, .. Leftovers.Retry()] : Leftovers.Retry();
    }

    /// <summary>Deletes all snapshots except the newest and those being read, by this node or by another process.</summary>
    public void DeleteOlder()
    {
        bool isChanged = false;
        lock (_gate)
        {
            _lockedOlderPath = null;
            foreach (string name in _newest is null ? [] : Files.List(Directory))
            {
                string path = Path.Combine(Directory, name);
                if (ParseIndex(name) is null || path == _newest!.Path || _readers.ContainsKey(path))
                    continue;
                if (!Files.TryDelete(path))
                {
                    _lockedOlderPath ??= path;
                    continue;
                }

                _known.Remove(path);
                isChanged = true;
            }
        }

        if (isChanged)
            Files.FlushDirectory(Directory);
    }

    /// <summary>
    /// Opens a snapshot as a self-contained file (see <see cref="ExpandedSnapshot"/>), and protects it from deletion until the matching
    /// call to <see cref="Release"/>.
    /// </summary>
    public IFile Open(SnapshotFile snapshot)
    {
        lock (_gate)
        {
            IFile file = Files.OpenRead(snapshot.Path);
            _readers[snapshot.Path] = _readers.GetValueOrDefault(snapshot.Path) + 1;

            // Use the current entry in _known, because another snapshot with the same index may have replaced the file since the caller
            // chose it.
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
    public static long? ParseIndex(string name) => NumberedFileName.Parse(name, Suffix);

    /// <summary>
    /// Returns false if another process has locked a file. Otherwise the snapshot was renamed, or <paramref name="newer"/> is the snapshot
    /// that makes it obsolete.
    /// </summary>
    private bool TryRenameUnlessObsolete(SnapshotFile snapshot, string tempPath, out SnapshotFile? newer)
    {
        lock (_gate)
        {
            newer = _newest;

            // The new snapshot is obsolete unless it has a higher index, or may replace the one with the same index (see Commit).
            if (newer is not null && newer.Header.Index >= snapshot.Header.Index
                && (newer.Path != snapshot.Path || (snapshot.References ?? newer.References) is null || IsBeingRead(newer)))
                return true;
            newer = null;
            if (!Files.TryRename(tempPath, snapshot.Path)) return false;
            _known[snapshot.Path] = snapshot;
            return true;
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
            else if (name.EndsWith(SegmentFile.TempSuffix, StringComparison.Ordinal) && Leftovers.Delete(path))
            {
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
            throw reader.CorruptionError($"its name does not match its content, which ends at entry {reader.Header.Metadata.Index}");

        // Loading a self-contained snapshot copies its large values into new value files, so first delete the files that an earlier start
        // created in that way. Keep them if a newer snapshot was skipped as corrupt, because it may refer to them.
        if (!reader.Header.HasReferences && SkippedCorruption is null) values?.Files.DeleteUnopened();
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
