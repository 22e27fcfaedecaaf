using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Atomically replaces the content of a data directory, for a reset, a restore, or a forced new single-member cluster (<c>aq solo</c> and
/// <c>aq recover</c>). It writes a new <i>era</i> (generation of the log, snapshot and values) next to the old one, and then switches to it
/// by replacing the identity file. A crash before the switch leaves the old content intact (docs/internals/storage.md, "Eras").
/// </summary>
internal static class DataDirectoryReset
{
    private const int BatchBytes = 4 << 20;

    /// <summary>Starts an era with an empty log and no snapshot.</summary>
    public static void Begin(IFileSystem files, string root, IdentityFile identity, long segmentSizeBytes) =>
        Begin(files, root, identity, segmentSizeBytes, _ => { });

    /// <summary>
    /// Starts an era with the log in <paramref name="durable"/>. If that log follows a snapshot, the state of
    /// <paramref name="store"/> is written as the snapshot. <paramref name="source"/> supplies the value files and the commands that
    /// are not loaded, and is closed before its files are deleted.
    /// </summary>
    public static void Begin(
        IFileSystem files, string root, IdentityFile identity, long segmentSizeBytes,
        KeyValueStore store, DurableState durable, DateTimeOffset now, OfflineStorage? source = null, IndexSalvage? salvage = null)
    {
        Begin(files, root, identity, segmentSizeBytes, log =>
        {
            if (durable.Snapshot.Index > 0)
            {
                var head = new SnapshotHeader(identity.ClusterId, 0, durable.Snapshot, now);
                new EraSnapshot(files, root, identity).Write(store, head, source?.ValueFiles, segmentSizeBytes, salvage);
            }

            WriteLog(log, durable, source?.Load(durable.Entries) ?? durable.Entries);
            source?.Dispose();
        });
    }

    public static DataDirectoryException DiskIsFull(string root, IOException failure) => new(
        $"The disk is full: {root} has no free space for the node's new files. Free some space, and try again. Nothing was changed.",
        failure);

    /// <summary>Deletes an incomplete era, to free its space. It ignores errors, because the first error is the one to report.</summary>
    public static void Abandon(IFileSystem files, string root, int era)
    {
        try
        {
            EraDirectories.Delete(files, root, era);
        }
        catch (IOException)
        {
        }
    }

    private static void Begin(IFileSystem files, string root, IdentityFile identity, long segmentSizeBytes, Action<ILogStore> fill)
    {
        try
        {
            WriteNewEra(files, root, identity, segmentSizeBytes, fill);
        }
        catch (IOException failure)
        {
            Abandon(files, root, identity.Era);
            if (failure is not DiskFullException) throw;
            throw DiskIsFull(root, failure);
        }

        DataDirectory.BeginEra(files, root, identity);
    }

    private static void WriteNewEra(IFileSystem files, string root, IdentityFile identity, long segmentSizeBytes, Action<ILogStore> fill)
    {
        foreach (string directory in (string[])
            [EraDirectories.GetLogPath(root, identity.Era), EraDirectories.GetSnapshotPath(root, identity.Era)])
        {
            files.CreateDirectory(directory);
            EraDirectories.DeleteFiles(files, directory);
            files.FlushDirectory(directory);
        }

        EraDirectories.DeleteFiles(files, EraDirectories.GetValuePath(root, identity.Era));
        using WriteAheadLog log =
            WriteAheadLog.Open(files, EraDirectories.GetLogPath(root, identity.Era), identity.CreateLogOptions(segmentSizeBytes), out _);
        fill(log);
        log.Close();
    }

    private static void WriteLog(ILogStore log, DurableState durable, IEnumerable<Entry> entries)
    {
        // The base is the position just before the first entry. IsReset makes the new log start there instead of at index 1.
        LogBase? logBase = durable.Base.Index > 0 ? durable.Base with { IsReset = true } : null;

        // Only the hard state, the log's base and the entries matter here. The other arguments serve a running node, and are left empty.
        var request = new PersistRequest(0, durable.State, 0, [], durable.LastIndex, 0, 0, []) { Base = logBase };
        List<Entry> batch = [];
        long sizeBytes = 0;
        foreach (Entry entry in entries)
        {
            batch.Add(entry);
            if ((sizeBytes += entry.SizeBytes) < BatchBytes) continue;
            log.Write([request with { Entries = [.. batch], LastIndex = entry.Index }]);
            (request, batch, sizeBytes) = (request with { State = null, Base = null }, [], 0);
        }

        log.Write([request with { Entries = [.. batch] }]);
    }
}
