using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Cli.Offline;

/// <summary>A summary of a verified snapshot file. The hash is SHA-256 in hexadecimal.</summary>
internal sealed record SnapshotContent(SnapshotHeader Head, long Revision, long Keys, long SizeBytes, string Hash)
{
    /// <exception cref="SnapshotDamagedException">The snapshot is damaged.</exception>
    public static SnapshotContent ReadAndVerify(string path)
    {
        var file = LocalFile.OpenRead(path);
        var sizeBytes = file.Length;
        using var reader = new SnapshotReader(file, path, withHash: true);
        var state = KeyValueRestore.ReadHead(reader);
        reader.Skip();
        reader.Finish();
        var hash = new byte[SnapshotFormat.HashBytes];
        file.Read(sizeBytes - hash.Length, hash);
        return new(reader.Header, state.Revision, state.Live, sizeBytes, Convert.ToHexStringLower(hash));
    }
}
