using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Frees a follower from a deadlock: its disk is full of obsolete data, but the merge that would reclaim the space needs free space itself.
/// The way out is to replace its files with the leader's snapshot. <see cref="FollowerDiskSpaceGuard"/> consults this class for each
/// <c>AppendEntries</c> with new entries.
/// </summary>
/// <remarks>
/// A follower may safely delete its files for a snapshot only while it is behind a majority, so it falls behind on purpose:
/// <list type="number">
/// <item>It drops the leader's new entries.</item>
/// <item>When the others have committed a dropped entry, it requests a snapshot, with exponential backoff.</item>
/// <item>If commits stop, the cluster may need this member, so it accepts entries again and retries later.</item>
/// </list>
/// </remarks>
internal sealed class FullDiskResync(ReplicaView replica, NodeOptions options, IPeers peers, ILogger logger)
{
    /// <summary>How long to wait for each commit after the first. The cluster may be idle, or may have lost a member.</summary>
    private static readonly TimeSpan s_maxSilence = TimeSpan.FromSeconds(8);

    private static readonly TimeSpan s_retryDelay = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan s_initialBackoff = TimeSpan.FromSeconds(1);

    private Attempt? _attempt;
    private TimeSpan _nextAttempt;

    /// <summary>
    /// The time within which the other members must commit the first dropped entry. If they do not, the quorum needs this member.
    /// </summary>
    private TimeSpan FirstCommitTimeout => options.Election.Timeout;

    /// <summary>Returns whether to drop the leader's entries.</summary>
    public bool ShouldDrop(AppendEntries append, long lastIndex, TimeSpan now)
    {
        if (_attempt is null && now >= _nextAttempt && replica.IsMaintenanceBlocked) BeginIfWorthIt(lastIndex, now);
        if (_attempt is not { } attempt) return false;
        if (append.CommitIndex > attempt.CommitIndex)
        {
            attempt.CommitIndex = append.CommitIndex;
            attempt.EndsAt = now + s_maxSilence;
        }

        // End the attempt if commits have stopped, if this node's log has moved (normally because the snapshot arrived), or if the merge is
        // no longer blocked.
        if (now >= attempt.EndsAt || lastIndex != attempt.LastIndex || !replica.IsMaintenanceBlocked)
        {
            _attempt = null;
            _nextAttempt = now + s_retryDelay;
            return false;
        }

        if (attempt.CommitIndex > lastIndex && now >= attempt.NextRequestAt) RequestSnapshot(attempt, append.From, now);
        return true;
    }

    /// <summary>Starts an attempt if the obsolete data in the key index and the value files is at least the disk reserve.</summary>
    private void BeginIfWorthIt(long lastIndex, TimeSpan now)
    {
        var view = replica.State.View;
        var garbageBytes = IndexDiskUsage.Of(view.Index)
            .GarbageBytes + Math.Max(0, replica.ValueFilesBytes - view.Index.Sizes.DiskBytes);
        if (garbageBytes >= options.Log.ReserveBytes)
            _attempt = new(lastIndex) { CommitIndex = lastIndex, EndsAt = now + FirstCommitTimeout };
        else
            _nextAttempt = now + s_initialBackoff;
    }

    private void RequestSnapshot(Attempt attempt, MemberId leader, TimeSpan now)
    {
        if (attempt.RequestBackoff == s_initialBackoff)
            logger.LogWarning(
                "{Node} has too little free disk space to reclaim obsolete data, so it is requesting a snapshot from the leader.",
                replica.Name);
        peers.Send(leader, new SnapshotWanted(attempt.LastIndex + 1));
        attempt.NextRequestAt = now + attempt.RequestBackoff;
        if (attempt.RequestBackoff < s_retryDelay) attempt.RequestBackoff *= 2;
    }

    private sealed class Attempt(long lastIndex)
    {
        public long LastIndex => lastIndex;

        /// <summary>The highest index that the leader is known to have committed, but at least <see cref="LastIndex"/>.</summary>
        public long CommitIndex { get; set; }

        public TimeSpan EndsAt { get; set; }

        public TimeSpan NextRequestAt { get; set; }

        public TimeSpan RequestBackoff { get; set; } = s_initialBackoff;
    }
}
