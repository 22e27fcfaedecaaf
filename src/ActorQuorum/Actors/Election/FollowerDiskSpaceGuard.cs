using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Protects a follower with a nearly full disk, where a failed write to the log would stop the node. The <see cref="ElectionActor"/> asks
/// it before passing an <c>AppendEntries</c> to the Raft core.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Entries that do not fit are dropped. The leader resends them, as after any lost message.</item>
/// <item>If the quorum needs this node, small messages are still accepted, because they may be the deletes that free space.</item>
/// <item>If no space becomes free, the node requests a snapshot, because replaying the log can pass through states that are larger than the
/// leader's current one.</item>
/// </list>
/// </remarks>
internal sealed class FollowerDiskSpaceGuard(
    ActorHost host, ReplicaView replica, NodeOptions options, MemberHealthView health, WritableElectionStatus electionStatus,
    DiskSpaceAccount? diskSpace, IPeers peers, ProblemRegistry problems, ILogger logger)
{
    private const int SmallMessageBytes = 96 << 10;

    /// <summary>The most disk space that is kept free for small messages.</summary>
    private const int MaxKeptBytes = 4 << 20;

    private static readonly TimeSpan s_snapshotRequestDelay = TimeSpan.FromSeconds(15);

    private readonly FullDiskResync _resync = new(replica, options, peers, logger);

    /// <summary>The bytes accepted in the actor's current mailbox batch, which the disk budget does not include yet.</summary>
    private long _acceptedBytes;

    /// <summary>The first log index that this node lacks because it dropped entries, or zero.</summary>
    private long _droppedIndex;
    private TimeSpan _requestSnapshotAt;

    /// <summary>Returns false if the message must be dropped. <paramref name="lastIndex"/> is the end of this node's log.</summary>
    public bool Accepts(AppendEntries append, long lastIndex, TimeSpan now)
    {
        if (diskSpace is not { } disk || append.Entries is not [.., var last]) return true;
        if (last.Index > lastIndex && _resync.ShouldDrop(append, lastIndex, now)) return false;
        var sizeBytes = 0L;
        foreach (var entry in append.Entries) sizeBytes += entry.SizeBytes;

        // Decide how much space must stay free after the write. The reserve is the disk space set aside for maintenance. Entries that can
        // wait must leave three quarters of it free, because writing a snapshot needs half. They can wait if the quorum does not need this
        // node, or if they are already committed and the log is long enough for a snapshot to trim it. Other entries need to leave only
        // enough space for small messages.
        var quarterBytes = options.Log.ReserveBytes / 4;
        var isNotNeededForQuorum = health.IsFullAndDispensable(replica.Self);
        var canWait = isNotNeededForQuorum || (last.Index <= append.CommitIndex && replica.LogSizeBytes > disk.LogBytes);
        var keepFreeBytes = canWait ? 3 * quarterBytes : Math.Min(quarterBytes, MaxKeptBytes);
        var isSmall = !isNotNeededForQuorum && sizeBytes <= Math.Min(SmallMessageBytes, quarterBytes / 2);

        // Other applications have used disk space since the last measurement, so the estimate below cannot be trusted.
        if (disk.IsOutdated(sizeBytes))
        {
            host.Storage.Tell(new MeasureSpace());
            if (!isSmall) return false;
        }

        // The comparison is negated so that an unknown (null) amount of free space accepts the message.
        if (isSmall || !(disk.EstimatedFreeBytes - _acceptedBytes - sizeBytes < keepFreeBytes))
        {
            _acceptedBytes += sizeBytes;
            return true;
        }

        // The message is dropped. If it had new entries, this node is falling behind: report that, and request a snapshot if it lasts.
        if (last.Index <= lastIndex) return false;
        if (_droppedIndex != lastIndex + 1)
        {
            _droppedIndex = lastIndex + 1;
            _requestSnapshotAt = now + s_snapshotRequestDelay;
        }
        if (now >= _requestSnapshotAt && append.CommitIndex > lastIndex) RequestSnapshot(append.CommitIndex, now);
        electionStatus.IsDroppingEntries = true;

        // The reason why snapshots fail is more useful to the operator.
        if (replica.AreSnapshotsFailing) return false;
        problems.Set(new(
            ProblemKind.CannotCatchUp, $"{replica.Name} is behind, because its disk has no free space for more log entries.",
            "Free up space on its disk, enlarge the disk, or delete keys and compact. The member then catches up automatically."));
        return false;
    }

    public void EndTurn(long lastIndex)
    {
        _acceptedBytes = 0;
        if (_droppedIndex == 0 || lastIndex < _droppedIndex) return;
        _droppedIndex = 0;
        electionStatus.IsDroppingEntries = false;
        problems.Clear(ProblemKind.CannotCatchUp);
    }

    private void RequestSnapshot(long index, TimeSpan now)
    {
        var leader = replica.Core.Leader;
        if (leader.IsNone) return;
        _requestSnapshotAt = now + s_snapshotRequestDelay;
        peers.Send(leader, new SnapshotWanted(index));
    }
}
