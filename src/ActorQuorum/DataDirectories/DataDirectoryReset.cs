using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Replaces the content of a data directory (docs/snapshots.md, "Eras"). The new era's log and snapshot are written next to the old
/// ones, and replacing the identity file switches to them atomically. A crash before that point leaves the old content intact.
/// </summary>
internal static class DataDirectoryReset
{
    /// <summary>Starts an era with an empty log and no snapshot.</summary>
    public static void Begin(IFileSystem files, string root, IdentityFile identity, long segmentSizeBytes) =>
        Begin(files, root, identity, segmentSizeBytes, _ => { });

    /// <summary>
    /// Starts an era with the log in <paramref name="durable"/>. If that log follows a snapshot, the state of
    /// <paramref name="machine"/> is written as the snapshot.
    /// </summary>
    public static void Begin(
        IFileSystem files, string root, IdentityFile identity, long segmentSizeBytes,
        KeyValueStore machine, DurableState durable, DateTimeOffset now)
    {
        Begin(files, root, identity, segmentSizeBytes, log =>
        {
            if (durable.Snapshot.Index > 0)
                WriteSnapshot(files, root, identity, machine, new SnapshotHeader(identity.ClusterId, 0, durable.Snapshot, now));
            LogBase? logBase = durable.Base.Index > 0 ? durable.Base with { IsReset = true } : null;
            log.Write([new PersistRequest(0, durable.State, 0, [.. durable.Entries], durable.LastIndex, 0, 0, []) { Base = logBase }]);
        });
    }

    private static void Begin(IFileSystem files, string root, IdentityFile identity, long segmentSizeBytes, Action<ILogStore> fill)
    {
        foreach (string directory in (string[])
            [DataDirectory.GetLogDirectory(root, identity.Era), DataDirectory.GetSnapshotDirectory(root, identity.Era)])
        {
            files.CreateDirectory(directory);
            EraDirectories.DeleteFiles(files, directory);
            files.FlushDirectory(directory);
        }

        using (WriteAheadLog log = WriteAheadLog.Open(files, DataDirectory.GetLogDirectory(root, identity.Era), new()
        {
            ClusterId = identity.ClusterId,
            Member = identity.Member,
            Incarnation = identity.Incarnation,
            SegmentSizeBytes = segmentSizeBytes,
        }, out _))
        {
            fill(log);
            log.Close();
        }

        DataDirectory.BeginEra(files, root, identity);
    }

    private static void WriteSnapshot(IFileSystem files, string root, IdentityFile identity, KeyValueStore machine, SnapshotHeader head)
    {
        var snapshots = new SnapshotFiles(files, DataDirectory.GetSnapshotDirectory(root, identity.Era), identity.ClusterId);
        long sizeBytes;
        using (SnapshotWriter writer = snapshots.Begin(head))
        using (IStateCapture capture = machine.Capture())
        {
            while (capture.WriteNext(writer, 4 << 20))
                writer.Flush();
            writer.Complete();
            writer.Flush();
            sizeBytes = writer.FileBytes;
        }

        snapshots.Commit(head, snapshots.GetTempPath(head.Metadata.Index), sizeBytes);
    }
}
