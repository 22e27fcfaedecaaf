using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// A verified snapshot that an operator has named: a backup, or a node's own snapshot with its value files. Only the index is in memory,
/// so values can be read only until this object is disposed.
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

    /// <summary>Takes ownership of the file. Because it was copied from elsewhere, its hash is verified too.</summary>
    /// <exception cref="SnapshotDamagedException">The file is damaged.</exception>
    /// <exception cref="SnapshotRefusedException">The file refers to value files that are missing or damaged.</exception>
    public static BackupFile Read(IFileSystem files, IFile file, string path, int inlineBytes)
    {
        var backup = new BackupFile(new(file, path, withHash: true));
        try
        {
            if (backup.Header.HasReferences) backup.ReadWithValueFiles(files, path);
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
        foreach (var slot in Store.View.Index.All())
        {
            for (var version = slot.Newest; version is not null; version = version.Older)
            {
                if (version.Reference is not { } reference || IsIntact(reference)) continue;
                throw new SnapshotRefusedException(
                    path,
                    $"it is a node's own snapshot, and its value in {_values.Files.Describe(reference.Location)} is missing or damaged. "
                    + Advice);
            }
        }
    }

    private bool IsIntact(ValueReference value) =>
        _values!.Files.Read(value.Location, value.Crc, GC.AllocateUninitializedArray<byte>(value.Length)) is null;
}
