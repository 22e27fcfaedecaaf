using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Implements <c>aq snapshot save --offline</c>: writes a backup from the data directory of a stopped node, which needs neither a quorum
/// nor a login. It applies the whole log in memory, as a recovery would, because a single node cannot know which entries were committed.
/// </summary>
internal static class OfflineBackup
{
    private const int PieceBytes = 4 << 20;

    /// <summary>Writes the backup into an empty file, and closes the file.</summary>
    /// <exception cref="DataDirectoryException">The directory is empty or corrupt, or only the application can apply its log.</exception>
    public static void Write(OfflineNodeStore node, IFile file, DateTimeOffset now)
    {
        using var target = file;
        var (name, stored) = (node.Identity.MemberName, node.Read());
        if (stored.LastIndex == 0) throw new DataDirectoryException($"{name} has no log entries yet, so there is nothing to save.");
        try
        {
            var metadata = ApplyLog(stored, name);
            stored.Snapshot.DetachTokenKey(metadata.Index);
            using var writer = new SnapshotWriter(target, new(node.Identity.ClusterId, 0, metadata, now));
            using var capture = stored.Snapshot.Files.Capture();
            while (capture.WriteNext(writer, PieceBytes)) writer.Flush();
            writer.Complete();
            writer.Flush();
        }
        catch (ValueUnavailableException failure)
        {
            throw new DataDirectoryException($"{failure.Message} Save the backup from another member, or run `aq recover`.", failure);
        }
    }

    /// <summary>Applies the entries after the snapshot to the snapshot's store, and returns the metadata of the result.</summary>
    private static SnapshotMetadata ApplyLog(OfflineNodeStore.StoredState stored, string name)
    {
        var (store, metadata) = (stored.Snapshot, stored.Durable.Snapshot);
        foreach (var entry in stored.Source!.Load(stored.Durable.Entries.Where(entry => entry.Index > stored.CommittedIndex)))
        {
            if (entry.Kind == EntryKind.FeatureLevel) store.RaiseLevel(entry.Index, FeatureLevel.Decode(entry.Payload.Span));
            else if (entry.Kind == EntryKind.Command) Apply(store, entry, name);
            metadata = metadata.After([entry]);
        }

        return metadata;
    }

    private static void Apply(KeyValueStore store, Entry command, string name)
    {
        if (MissingProcessors.Describe([command], store) is { } missing)
            throw new DataDirectoryException($"The log of {name} needs {missing}. Run `aq recover`, and then start the application.");
        if (store.Apply(command.Index, command.Payload).Error == Rejection.ValueLost.Error)
        {
            throw new DataDirectoryException(
                $"Entry {command.Index} needs a value that is corrupt on {name}. Use another member, or run `aq recover`.");
        }
    }
}
