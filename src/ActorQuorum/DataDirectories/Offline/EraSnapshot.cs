using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Writes the first snapshot of a data directory whose content <see cref="DataDirectoryReset"/> is replacing (a new <i>era</i>). Large
/// values go directly into the new era's value files, or the old files are hard-linked, so that the values do not need disk space twice.
/// </summary>
internal sealed class EraSnapshot(IFileSystem files, string root, IdentityFile identity)
{
    private const int PieceBytes = 4 << 20;

    private readonly string _valueDirectory = EraDirectories.GetValuePath(root, identity.Era);

    /// <param name="store">The state.</param>
    /// <param name="header">The header.</param>
    /// <param name="inherited">
    /// The previous era's files, if the state refers to them. They are reused without verification, including any corruption.
    /// </param>
    /// <param name="fileBytes">The size of new value files.</param>
    /// <param name="salvage">The readable keys that replace a corrupt index, or null.</param>
    public void Write(KeyValueStore store, SnapshotHeader header, ValueFiles? inherited, long fileBytes, IndexSalvage? salvage = null)
    {
        // If the state's key index has SSTables on disk (Index.Older), inherit the files of the store that holds them. SSTables are
        // immutable, so they must keep the value files that they refer to.
        inherited ??= store.View.Index.Older.Files.FirstOrDefault()?.Store.Files;
        header = header with { HasReferences = inherited is not null || HasLargeValues(store) };
        var snapshots = new SnapshotFiles(files, DataDirectory.GetSnapshotDirectory(root, identity.Era), identity.ClusterId);
        using var values = new ValueStore(files, _valueDirectory, new() { FileBytes = fileBytes });
        var copier = new ValueCopier(values, requireFreeSpace: _ => { });
        if (inherited is not null) Inherit(inherited, values.Files, withIndex: salvage is null);
        long sizeBytes;
        using (var writer = snapshots.Begin(header))
        using (var serializer = salvage is null
            ? store.Files.CaptureOwn()
            : store.Files.Capture(old => new SalvageCapture(old, salvage, values)))
        {
            // There are three cases. Without references, the values go into the snapshot itself. With references but no inherited files,
            // large values are copied into new value files. With inherited files, the existing references are written unchanged.
            var references = header.HasReferences ? new ReferenceWriter(writer) : null;
            ISnapshotSink sink = references is null ? writer : inherited is null ? new CopyingSink(references, copier) : references;
            while (serializer.WriteNext(sink, PieceBytes)) writer.Flush();
            references?.Complete();
            copier.Complete();
            writer.Complete();
            writer.Flush();
            sizeBytes = writer.FileBytes;
        }

        snapshots.Commit(header, snapshots.GetTempPath(header.Index), sizeBytes);
    }

    private static bool HasLargeValues(KeyValueStore store) => store.View.Keys.Versions().Any(value => value.Reference is not null);

    /// <summary>
    /// Hard-links the old files into the new era, which is safe because no file changes after its node has stopped. Files from outside the
    /// data directory are copied.
    /// </summary>
    private void Inherit(ValueFiles from, ValueFiles to, bool withIndex)
    {
        files.CreateDirectory(_valueDirectory);
        foreach (var file in from.All.Concat(withIndex ? from.Indexes : []).Where(file => !file.IsMissing))
        {
            var (existing, added) = (from.GetPath(file.Number), to.GetPath(file.Number, file.IsIndex));
            var isOwn = Path.GetDirectoryName(Path.GetDirectoryName(existing)) == Path.GetDirectoryName(_valueDirectory);
            if (!isOwn || !files.TryLink(existing, added)) Copy(existing, added);
        }

        files.FlushDirectory(_valueDirectory);

        // An inherited index already accounts for the value files. Without it (a salvage), register them here, including missing ones, so
        // that no new SSTable reuses their numbers.
        if (withIndex) return;
        foreach (var file in from.All) to.Open(ValueFiles.ToLocation(file.Number, 0), length: 0);
    }

    private void Copy(string from, string to)
    {
        using var source = files.OpenRead(from);
        using var target = files.Open(to, create: true);
        var buffer = new byte[Math.Min(source.Length, PieceBytes)];
        while (source.Read(target.Length, buffer) is > 0 and var count) target.Append(buffer.AsSpan(0, count));
        target.Flush();
    }

    /// <summary>Copies each large value into the new value files, and writes a reference to the copy into the snapshot.</summary>
    private sealed class CopyingSink(ReferenceWriter inner, ValueCopier copier) : ISnapshotSink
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
