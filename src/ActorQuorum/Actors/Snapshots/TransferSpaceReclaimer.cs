using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// Frees space on a full disk for the snapshot that <see cref="SnapshotReceiver"/> is receiving, by deleting files of the state that the
/// snapshot will replace: first value files, and then SSTables. The log, the term and the vote are kept. If the transfer fails after all,
/// the deleted files are treated as corrupt.
/// </summary>
internal sealed class TransferSpaceReclaimer(
    ReplicaView replica, StorageOptions storageOptions, DiskSpaceAccount? diskSpace, ILogger logger,
    MaintenanceDiskQueue disk)
{
    /// <summary>
    /// Returns whether the current state can safely be deleted to make space for the offered snapshot. The offer must come from the current
    /// leader, and this node must neither have lost log entries nor been superseded by another data directory. In addition, one of two
    /// conditions must hold. Either this node's log lacks the snapshot's last entry, which proves that a majority without this node stores
    /// everything up to that entry. Or a corrupt value blocks the state machine before that entry, so that the current state is useless.
    /// </summary>
    public bool MayDiscard(MemberId from, SnapshotOffer offer) =>
        replica.Core is { HealthIssue: not (MemberHealthIssue.LostEntries or MemberHealthIssue.Superseded) } core
        && (core.Leader, core.Term) == (from, offer.Term)
        && (core.LastIndex < offer.Index || core.LastTerm < offer.EntryTerm
            || (replica.Values is { Blocking: not null } && replica.State.AppliedIndex < offer.Index));

    /// <summary>
    /// Returns whether this many bytes are free, after deleting files if that is allowed and frees enough. Runs on the disk thread.
    /// </summary>
    public bool TryEnsureFreeSpace(IncomingTransfer incoming, long bytes)
    {
        var freeBytes = disk.Snapshots.Files.GetFreeBytes(disk.Snapshots.Directory);
        if (freeBytes >= bytes) return true;
        if (!incoming.MayDiscard || replica.Values is not { } values) return false;
        values.Writer.Seal();
        List<ValueFile> files =
            [.. values.Files.All.Concat(values.Files.Indexes).Where(file => file is { State: not ValueFileState.Open, IsMissing: false })];
        if (freeBytes + files.Sum(file => file.SizeBytes) < bytes) return false;

        // Free some extra space, so that the node does not raise the NOSPACE alarm during the transfer.
        var lackingBytes = bytes - freeBytes + storageOptions.ReserveBytes + (diskSpace?.WorkingSpaceBytes ?? 0);
        var discardedBytes = 0L;
        incoming.HasDiscarded = true;

        // Delete retired files first, because their live values have already been copied elsewhere.
        foreach (var file in files.OrderBy(file => file.State != ValueFileState.Retired).TakeWhile(_ => discardedBytes < lackingBytes))
        {
            discardedBytes += file.SizeBytes;
            values.Files.Discard(file);
            if (file.IsIndex) file.IsCorrupt = true;
            else values.RepairQueue.Suspect(ValueFiles.ToLocation(file.Number, 0));
        }

        logger.LogWarning(
            "{Node} deleted {Bytes} bytes of its outdated files to free space for the snapshot from {Member}. "
            + "Until the snapshot is installed, reads of the keys in those files on this member wait or fail.",
            replica.Name, discardedBytes, replica.NameOf(incoming.From));
        return true;
    }
}
