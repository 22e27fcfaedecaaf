using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Writes the first snapshot of a data directory whose content <see cref="DataDirectoryReset"/> is replacing, as in a restore. The new
/// content is written beside the old one, in the directories of a new generation (<see cref="IdentityFile.Era"/>).
/// </summary>
/// <remarks>
/// A snapshot does not contain large values, but refers to them in separate value files. The new generation gets its value files in one of
/// three ways, none of which writes a value twice:
/// <list type="bullet">
/// <item>If the state already refers to value files, those are reused, and the references stay as they are.</item>
/// <item>Otherwise, if the state has large values, each is copied to a new value file while the snapshot is written.</item>
/// <item>Otherwise there are no value files, and the snapshot contains everything.</item>
/// </list>
/// </remarks>
internal sealed class EraSnapshot(IFileSystem files, string root, IdentityFile identity)
{
    private const int ChunkBytes = 4 << 20;

    private readonly string _valueDirectory = EraDirectories.GetValuePath(root, identity.Era);

    /// <summary>Writes the state of <paramref name="store"/> as a snapshot, and makes the snapshot and its value files durable.</summary>
    /// <param name="store">The state.</param>
    /// <param name="header">The snapshot's header.</param>
    /// <param name="oldFiles">The value files that the state refers to, or null. They are not verified, so any corruption is kept.</param>
    /// <param name="valueFileBytes">The size of new value files.</param>
    /// <param name="salvage">If the key index is corrupt, the keys that are still readable, from which a new index is built.</param>
    public void Write(KeyValueStore store, SnapshotHeader header, ValueFiles? oldFiles, long valueFileBytes, IndexSalvage? salvage = null)
    {
        oldFiles ??= FindFilesOfIndex(store);
        header = header with { HasReferences = oldFiles is not null || HasLargeValues(store) };
        var snapshots = new SnapshotFiles(files, EraDirectories.GetSnapshotPath(root, identity.Era), identity.ClusterId);
        using var newValues = new ValueStore(files, _valueDirectory, new() { FileBytes = valueFileBytes });
        var copier = new ValueCopier(newValues, requireFreeSpace: _ => { });
        if (oldFiles is not null) ReuseFiles(oldFiles, newValues.Files, includesIndex: salvage is null);

        long sizeBytes;
        using (var writer = snapshots.Begin(header))
        using (var state = CaptureState(store, salvage, newValues))
        {
            var references = header.HasReferences ? new ReferenceWriter(writer) : null;
            ISnapshotSink output = writer;
            if (references is not null) output = oldFiles is null ? new ValueCopyingSink(references, copier) : references;

            while (state.WriteNext(output, ChunkBytes)) writer.Flush();
            references?.Complete();
            copier.Complete();
            writer.Complete();
            writer.Flush();
            sizeBytes = writer.FileBytes;
        }

        snapshots.Commit(header, snapshots.GetTempPath(header.Index), sizeBytes);
    }

    /// <summary>
    /// Returns the files among which the SSTables of the key index are stored, or null if the index is only in memory. SSTables are
    /// immutable, so the value files that they refer to must be reused with them.
    /// </summary>
    private static ValueFiles? FindFilesOfIndex(KeyValueStore store) => store.View.Index.Older.Files.FirstOrDefault()?.Store.Files;

    private static bool HasLargeValues(KeyValueStore store) => store.View.Keys.Versions().Any(value => value.Reference is not null);

    /// <summary>Returns the state in a form that can be serialized in chunks, with only the salvaged keys if there is a salvage.</summary>
    private static IStateCapture CaptureState(KeyValueStore store, IndexSalvage? salvage, ValueStore newValues) => salvage is null
        ? store.Files.CaptureOwn()
        : store.Files.Capture(stateHeader => new SalvageCapture(stateHeader, salvage, newValues));

    /// <summary>Makes the old value files, and optionally the SSTables of the key index, part of the new generation.</summary>
    private void ReuseFiles(ValueFiles oldFiles, ValueFiles newFiles, bool includesIndex)
    {
        files.CreateDirectory(_valueDirectory);
        var reused = includesIndex ? oldFiles.All.Concat(oldFiles.Indexes) : oldFiles.All;
        foreach (var file in reused.Where(file => !file.IsMissing))
            LinkOrCopy(oldFiles.GetPath(file.Number), newFiles.GetPath(file.Number, file.IsIndex));
        files.FlushDirectory(_valueDirectory);
        if (includesIndex) return;

        // A new index is about to be written, and SSTables and value files share one sequence of file numbers. Register the numbers of
        // all value files, even of missing ones, so that no new SSTable takes one of them.
        foreach (var file in oldFiles.All) newFiles.Open(ValueFiles.ToLocation(file.Number, offset: 0), length: 0);
    }

    /// <summary>
    /// Hard-links a file of the same data directory, which is safe because no file changes after its node has stopped. Any other file is
    /// copied.
    /// </summary>
    private void LinkOrCopy(string sourcePath, string targetPath)
    {
        var sourceValueDirectory = Path.GetDirectoryName(sourcePath);
        var isInSameDataDirectory = Path.GetDirectoryName(sourceValueDirectory) == Path.GetDirectoryName(_valueDirectory);
        if (isInSameDataDirectory && files.TryLink(sourcePath, targetPath)) return;

        using var source = files.OpenRead(sourcePath);
        using var target = files.Open(targetPath, create: true);
        var buffer = new byte[Math.Min(source.Length, ChunkBytes)];
        while (true)
        {
            var count = source.Read(target.Length, buffer);
            if (count <= 0) break;
            target.Append(buffer.AsSpan(0, count));
        }

        target.Flush();
    }

    /// <summary>Copies each large value into the new value files, and writes a reference to the copy into the snapshot.</summary>
    private sealed class ValueCopyingSink(ReferenceWriter inner, ValueCopier copier) : ISnapshotSink
    {
        public long WrittenBytes => inner.WrittenBytes;

        public void Write(ReadOnlySpan<byte> bytes) => inner.Write(bytes);

        public void WriteValue(StoredValue value)
        {
            if (value.Reference is null) inner.Write(value.Value.Span);
            else inner.WriteReference(copier.Add(value.Read(fillsCache: false).Span));
        }
    }
}
