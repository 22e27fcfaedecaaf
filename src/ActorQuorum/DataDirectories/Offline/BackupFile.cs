using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Snapshots;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// A snapshot file that an operator has passed to an <c>aq</c> command, verified and loaded into a store. It is either a self-contained
/// backup, or a node's own snapshot together with its value files. Large values stay on disk, so they can be read only until this object is
/// disposed.
/// </summary>
internal sealed class BackupFile : IDisposable
{
    private readonly SnapshotReader _reader;
    private ValueStore? _values;

    private BackupFile(SnapshotReader reader) => _reader = reader;

    public SnapshotHeader Header => _reader.Header;

    public KeyValueStore Store { get; } = new();

    public byte[] Hash { get; } = new byte[SnapshotFormat.HashBytes];

    /// <summary>The directory of the value files. Null if the file contains all its values.</summary>
    public string? ValueDirectory { get; private set; }

    /// <summary>
    /// Verifies and loads a file, and takes ownership of it. Its hash is checked too, because the file was copied from elsewhere.
    /// </summary>
    /// <remarks>
    /// If the file is larger than <paramref name="maxLoadedBytes"/>, its keys are not loaded into memory. After verification,
    /// they are written as SSTables to the temporary store that <paramref name="openScratch"/> returns.
    /// </remarks>
    /// <exception cref="SnapshotDamagedException">The file is corrupt.</exception>
    /// <exception cref="SnapshotRefusedException">The file refers to value files that are missing or corrupt.</exception>
    public static BackupFile Read(
        IFileSystem files, IFile file, string path, int inlineBytes, long maxLoadedBytes = long.MaxValue,
        Func<ValueStore>? openScratch = null)
    {
        var backup = new BackupFile(new(file, path, withHash: true));
        try
        {
            if (backup.Header.HasReferences) backup.ReadWithValueFiles(files, path);
            else if (file.Length > maxLoadedBytes) backup.ReadIntoFiles(file, path, openScratch!);
            else backup.ReadInPlace(file, path, inlineBytes);
            file.Read(file.Length - backup.Hash.Length, backup.Hash);
            return backup;
        }
        catch
        {
            backup.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _values?.Dispose();
        _reader.Dispose();
    }

    /// <summary>
    /// Loads a large backup in two passes. The first only verifies the file, and the second writes its content to the temporary store.
    /// </summary>
    private void ReadIntoFiles(IFile file, string path, Func<ValueStore> openScratch)
    {
        _reader.Skip();
        _reader.Finish();
        _values = openScratch();
        var (state, restore) = (new SnapshotReader(file, path, withHash: false), Store.BeginRestore(current: null));
        var head = StateHeader.Read(state);
        restore.Read(state, head, new(_values, new(_values, _values.RequireFreeSpace), head, earlier: null));
        state.Finish();
        restore.Install();
    }

    /// <summary>Loads the keys into memory, and leaves the large values in the file.</summary>
    private void ReadInPlace(IFile file, string path, int inlineBytes)
    {
        var restore = Store.BeginRestore();
        restore.Read(new InPlaceReader(_reader, file, path, inlineBytes));
        _reader.Finish();
        restore.Install();
    }

    private void ReadWithValueFiles(IFileSystem files, string path)
    {
        const string Advice = "To get a complete backup, run `aq snapshot save` on a running node";
        ValueDirectory = EraDirectories.FindValues(files, path) ?? throw new SnapshotRefusedException(
            path, $"it is a node's own snapshot, and lacks the large values, which are in that node's folder `values`. {Advice}");
        _values = new(files, ValueDirectory, new());
        var restore = Store.BeginRestore();
        _ = SnapshotFile.ReadState(_reader, restore, _values, notes: []);
        restore.Install();
        var index = Store.View.Index;

        // Find the first corrupt SSTable (index.Older is the on-disk part of the key index). If there is none, find the first corrupt large
        // value among the versions that are not compacted. Null means that everything is intact.
        var corruptPart = index.Older.FindCorruptFile() is { } file ? $"index file {file}"
            : index.Versions().Where(new ReadableVersions(Store.View.Watermark).Accept).Select(version => version.Reference)
                .FirstOrDefault(value => value is { } stored && !IsIntact(stored))
                is { } reference ? $"value in {_values.Files.Describe(reference.Location)}"
            : null;
        if (corruptPart is not null)
            throw new SnapshotRefusedException(path, $"it is a node's own snapshot, and its {corruptPart} is missing or corrupt. {Advice}");
    }

    private bool IsIntact(ValueReference value) =>
        _values!.Files.Read(value.Location, value.Crc, GC.AllocateUninitializedArray<byte>(value.Length)) is null;
}
