using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// Combines the newest snapshot and the recovered write-ahead log into the Raft state with which a node starts. The two are separate files,
/// so this class checks that no entries are missing between them, and completes a snapshot installation that a crash interrupted.
/// </summary>
internal static class LogSnapshotReconciler
{
    /// <summary>Returns the combined durable state. If a crash interrupted a snapshot installation, also resets the log.</summary>
    /// <exception cref="StorageDamagedException">There is a gap between the snapshot and the log.</exception>
    public static DurableState Reconcile(
        RecoveredGroup group, SnapshotFile? snapshot, SnapshotFiles snapshots, ILogStore log, ICollection<string> notes)
    {
        SnapshotMetadata metadata = snapshot?.Header.Metadata ?? SnapshotMetadata.None;

        // The base is the entry just before the log's first entry. If the log does not start at entry 1, a log record about a snapshot must
        // have supplied the base's term. Term zero therefore means that log files are missing.
        if (group.Base is { Index: > 0, Term: 0 })
        {
            throw new StorageDamagedException(
                snapshots.GetPath(group.Base.Index), 0,
                $"the log's first segments are missing, and no record mentions a snapshot up to entry {group.Base.Index}");
        }

        if (metadata.Index < group.Base.Index)
        {
            string missing = $"the log starts after entry {group.Base.Index}, but "
                + (snapshot is null
                    ? "no valid snapshot contains the earlier ones"
                    : $"the newest valid snapshot ends with entry {metadata.Index}");
            throw snapshots.SkippedCorruption is { } corruption
                ? new StorageDamagedException(corruption.File, corruption.Offset, $"{corruption.Problem}; and {missing}")
                : new StorageDamagedException(snapshots.GetPath(group.Base.Index), 0, missing);
        }

        if (metadata.Index <= group.LastIndex && TermAt(group, metadata.Index) == metadata.Term)
        {
            return new DurableState(group.State, group.Entries)
            {
                Base = new LogBase(group.Base.Index, group.Base.Term, IsReset: false), Snapshot = metadata,
            };
        }

        // The node crashed while installing a snapshot from the leader. The snapshot is complete and contains only committed entries,
        // so it replaces the log.
        HardState state = group.State.Term >= metadata.Term ? group.State : group.State with { Term = metadata.Term, Vote = MemberId.None };
        var logBase = new LogBase(metadata.Index, metadata.Term, IsReset: true);
        log.Write([new PersistRequest(0, state, 0, [], metadata.Index, 0, 0, []) { Base = logBase }]);
        log.Flush();
        notes.Add(
            $"The log ended at entry {group.LastIndex}. It continues after entry {metadata.Index}, "
            + "because a snapshot up to that entry was being installed.");
        return new DurableState(state, []) { Base = logBase with { IsReset = false }, Snapshot = metadata };
    }

    private static long TermAt(RecoveredGroup group, long index) =>
        index == group.Base.Index ? group.Base.Term : group.Entries[(int)(index - group.Base.Index - 1)].Term;
}
