using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Views;
using Google.Protobuf;

namespace ActorQuorum.Tests.Support;

internal static class SnapshotFixture
{
    public const ulong ClusterId = 0xC1;
    public const string Directory = "snapshots";

    public static Membership Members { get; } = new([new Voter(new MemberId(7), 70), new Voter(new MemberId(8), 80)]);

    public static SnapshotMetadata Metadata(long index, long term = 3) => new(index, term, Members, Members.Voters);

    public static SnapshotHeader Head(long index, long term = 3, ulong clusterId = ClusterId) =>
        new(clusterId, 0, Metadata(index, term), DateTimeOffset.FromUnixTimeSeconds(1_700_000_000));

    public static KeyValueStore Store(int puts, int valueBytes = 20)
    {
        var store = new KeyValueStore();
        for (var i = 0; i < puts; i++)
            store.Apply(i + 1, Put($"key{i:0000}", new string((char)('a' + (i % 26)), valueBytes)));
        return store;
    }

    public static ReadOnlyMemory<byte> Put(string key, string value) =>
        Command.Encode(CommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) });

    public static string Digest(KeyValueStore store) => ContentDigest.Compute(store.View);

    /// <summary>Writes a snapshot into the snapshot directory, as a node does.</summary>
    public static SnapshotFile Take(SnapshotFiles snapshots, SnapshotHeader head, KeyValueStore store, int blockBytes = 100)
    {
        string tempPath = snapshots.GetPath(head.Metadata.Index) + ".tmp";
        long size = Write(snapshots.Files, tempPath, head, store, blockBytes);
        return snapshots.Commit(head, tempPath, size);
    }

    public static long Write(IFileSystem files, string path, SnapshotHeader head, KeyValueStore store, int blockBytes = 100)
    {
        files.CreateDirectory(Path.GetDirectoryName(path)!);
        files.Delete(path);
        using var writer = new SnapshotWriter(files.Open(path, create: true), head, blockBytes);
        using var capture = store.Files.Capture();
        while (capture.WriteNext(writer, 300))
            writer.Flush();
        writer.Complete();
        writer.Flush();
        return writer.FileBytes;
    }
}
