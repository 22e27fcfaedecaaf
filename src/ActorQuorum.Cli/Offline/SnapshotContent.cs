using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine.Snapshots;

namespace ActorQuorum.Cli.Offline;

/// <summary>A summary of a verified snapshot file. The hash is SHA-256 in hexadecimal.</summary>
internal sealed record SnapshotContent(SnapshotHeader Header, long Revision, long Keys, long SizeBytes, string Hash)
{
    /// <summary>The directory of the value files. Null if the file contains all its values.</summary>
    public string? ValueDirectory { get; private init; }

    /// <exception cref="SnapshotDamagedException">The snapshot is corrupt.</exception>
    /// <exception cref="SnapshotRefusedException">The snapshot refers to value files that are missing or corrupt.</exception>
    public static SnapshotContent ReadAndVerify(string path)
    {
        var file = LocalFile.OpenRead(path);
        var sizeBytes = file.Length;
        using var reader = new SnapshotReader(file, path, withHash: true);
        if (reader.Header.HasReferences)
        {
            using var backup = BackupFile.Read(new LocalFileSystem(), LocalFile.OpenRead(path), path, inlineBytes: 0);
            var store = backup.Store;
            return new(backup.Header, store.Revision, store.View.Keys.Live, sizeBytes, Convert.ToHexStringLower(backup.Hash))
            {
                ValueDirectory = backup.ValueDirectory,
            };
        }

        var state = StateHeader.Read(reader);
        reader.Skip();
        reader.Finish();
        var hash = new byte[SnapshotFormat.HashBytes];
        file.Read(sizeBytes - hash.Length, hash);
        return new(reader.Header, state.Revision, state.LiveKeyCount, sizeBytes, Convert.ToHexStringLower(hash));
    }
}
