using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// Makes room for the leader's snapshot on a full disk, by deleting the files of the state that it replaces: first values, and then the
/// index. The log, the term and the vote stay. If the transfer fails after all, the missing files count as damaged.
/// </summary>
internal sealed class TransferRoom(Replica node, UpkeepDisk disk)
{
    /// <summary>
    /// Whether the current state is dispensable. A committed entry that this node lacks is on a majority without it, and those members
    /// have all earlier entries too. A node that cannot apply its next entry has no use for its state either.
    /// </summary>
    public bool MayDiscard(MemberId from, SnapshotOffer offer) =>
        node.View.Core is { Trouble: not (MemberTrouble.LostEntries or MemberTrouble.Superseded) } core
        && (core.Leader, core.Term) == (from, offer.Term)
        && (core.LastIndex < offer.Index || core.LastTerm < offer.EntryTerm
            || (node.Store.Values is { Blocking: not null } && node.View.State.AppliedIndex < offer.Index));

    /// <summary>Runs on the disk thread. Returns whether this many bytes are free. It deletes nothing unless that is enough.</summary>
    public bool TryMake(IncomingTransfer incoming, long bytes)
    {
        var freeBytes = disk.Snapshots.Files.GetFreeBytes(disk.Snapshots.Directory);
        if (freeBytes >= bytes) return true;
        if (!incoming.MayDiscard || node.Store.Values is not { } values) return false;
        values.Writer.Seal();
        List<ValueFile> files =
            [.. values.Files.All.Concat(values.Files.Indexes).Where(file => file is { State: not ValueFileState.Open, IsMissing: false })];
        if (freeBytes + files.Sum(file => file.SizeBytes) < bytes) return false;

        // Some more room keeps the node from raising the NOSPACE alarm during the transfer.
        var (lackingBytes, discardedBytes) = (bytes - freeBytes + node.Options.Log.ReserveBytes + (node.Disk?.KeptBytes ?? 0), 0L);
        incoming.HasDiscarded = true;
        foreach (var file in files.OrderBy(file => file.State != ValueFileState.Retired).TakeWhile(_ => discardedBytes < lackingBytes))
        {
            discardedBytes += file.SizeBytes;
            values.Files.Discard(file);
            if (file.IsIndex) file.IsDamaged = true;
            else values.Damaged.Suspect(ValueFiles.ToLocation(file.Number, 0));
        }

        node.StorageLogger.LogWarning(
            "{Node} deleted {Bytes} bytes of its outdated files to free space for the snapshot from {Member}. "
            + "Until the snapshot is installed, reads of the keys in those files on this member wait or fail.",
            node.Name, discardedBytes, node.NameOf(incoming.From));
        return true;
    }
}
