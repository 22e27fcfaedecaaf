using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// Log compaction and InstallSnapshot (Raft §7). The node's actors write, send and install snapshots. The core decides when a follower needs
// one, and updates the log.
internal sealed partial class RaftCore
{
    /// <summary>
    /// How long a leader waits for a snapshot to be installed before it probes the follower, in election timeouts. A follower that is
    /// still installing ignores the probe. A follower that has restarted rejects it and is sent another snapshot.
    /// </summary>
    private const int InstallTimeouts = 10;

    /// <summary>Caps the exponential backoff after failed snapshots at sixteen election timeouts.</summary>
    private const int MaxBackoffDoublings = 4;

    private long _snapshotIndex;

    /// <summary>
    /// Entries up to this index must not be sent, for example because one is corrupt on disk. Followers get a snapshot instead.
    /// </summary>
    private long _unusableIndex;

    /// <summary>The leader's snapshot that this node is installing, or null.</summary>
    private SnapshotMetadata? _installing;

    /// <summary>Reconciles the log with the snapshot. The node may have crashed between storing a snapshot and updating the log.</summary>
    private void RestoreFromSnapshot(DurableState durable)
    {
        var metadata = durable.Snapshot;
        Invariant.Check(
            metadata.Index >= _log.BaseIndex,
            $"the log starts after entry {_log.BaseIndex}, but the snapshot ends at entry {metadata.Index}");
        if (!_log.Matches(metadata.Index, metadata.Term)) _log.Reset(metadata.Index, metadata.Term);
        if (metadata.Index > 0) _memberships.Restart(metadata);
        foreach (var entry in durable.Entries)
            if (entry.Index > metadata.Index && entry.Index <= _log.LastIndex)
                _memberships.Appended(entry);
        _snapshotIndex = _applyingIndex = AppliedIndex = CommitIndex = metadata.Index;
    }

    private void OnSnapshotTaken(SnapshotTaken taken)
    {
        Invariant.Check(taken.Index <= CommitIndex, $"a snapshot ends at entry {taken.Index}, but the commit index is {CommitIndex}");
        _snapshotIndex = Math.Max(_snapshotIndex, taken.Index);
        Compact();
    }

    private void OnEntryUnusable(EntryUnusable unusable)
    {
        _unusableIndex = Math.Max(_unusableIndex, unusable.Index);
        Compact();
    }

    /// <summary>Removes the entries that the snapshot covers, except for a tail that is kept for slow followers.</summary>
    /// <remarks>
    /// <list type="number">
    /// <item>The normal tail is bounded by the <c>Trailing</c> limits.</item>
    /// <item>A follower that is receiving a snapshot or catching up afterwards extends the tail, up to the larger <c>Held</c> limits,
    /// because it would otherwise need another snapshot immediately.</item>
    /// <item>Unusable entries are removed regardless, once a snapshot covers them.</item>
    /// <item>Entries that are not durable yet are never removed.</item>
    /// </list>
    /// </remarks>
    private void Compact()
    {
        var index = MinIndexWithin(_options.TrailingEntries, _options.TrailingSizeBytes);
        var retentionFloor = MinIndexWithin(_options.HeldEntries, _options.HeldSizeBytes);
        foreach (var follower in _followers)
            if (NeedsRetainedEntries(follower))
                index = Math.Min(index, Math.Max(retentionFloor, Math.Max(follower.SnapshotIndex, follower.MatchIndex)));
        index = Math.Min(Math.Max(index, Math.Min(_unusableIndex, _snapshotIndex)), _log.DurableIndex);
        if (index <= _log.BaseIndex) return;
        _log.CompactTo(index);
        _memberships.CompactedTo(index);
    }

    /// <summary>Returns the index up to which the log must be compacted for the retained tail to stay within both limits.</summary>
    private long MinIndexWithin(long entries, long sizeBytes) =>
        Math.Max(_snapshotIndex - entries, _log.MinIndexWithin(_snapshotIndex, sizeBytes));

    /// <summary>
    /// Whether compaction should keep entries for this follower: it is receiving a snapshot, or is catching up after one and still
    /// connected. A silent follower counts as connected while it has entries in flight, because a large entry may be crossing a slow link.
    /// </summary>
    private bool NeedsRetainedEntries(Progress follower) =>
        follower.IsSnapshotting || (follower.IsCatchingUp && (IsReachable(follower) || follower.InFlightCount > 0));

    private bool NeedsSnapshot(Progress follower) => follower.NextIndex <= _log.BaseIndex;

    /// <summary>
    /// Asks the node to send a snapshot, unless the last attempt failed recently. Followers that have never replied (incarnation zero) or
    /// are unreachable are skipped, because reading the snapshot from disk would be wasted work.
    /// </summary>
    private void RequestSnapshot(Progress follower)
    {
        if (follower.Incarnation == 0 || !IsReachable(follower) || _now < follower.SnapshotRetryAt) return;
        follower.BeginSnapshot(_snapshotIndex);
        _effects.SnapshotRequests.Add(follower.Id);
    }

    /// <summary>
    /// Starts waiting for the follower to install the snapshot and acknowledge its last index. Heartbeats continue in the meantime.
    /// </summary>
    private void OnSnapshotSent(SnapshotSent sent)
    {
        if (FindProgress(sent.To) is { IsSnapshotting: true } follower)
            follower.SnapshotSent(sent.Metadata.Index, _now + (_options.ElectionTimeout * InstallTimeouts));
    }

    /// <summary>
    /// Backs off exponentially, because the failure may persist. For example, a follower with a full disk rejects every snapshot.
    /// </summary>
    private void OnSnapshotFailed(SnapshotFailed failed)
    {
        if (FindProgress(failed.To) is not { IsSnapshotting: true } follower) return;
        var pause = _options.ElectionTimeout * (1 << Math.Min(follower.SnapshotFailures, MaxBackoffDoublings));
        follower.SnapshotFailed();
        follower.EndSnapshot(_now + pause);
    }

    /// <summary>
    /// Marks a follower as caught up once it has installed the snapshot and has also received the entries that follow it.
    /// </summary>
    private void ReportCaughtUp(Progress follower)
    {
        if (!follower.IsCatchingUp || (follower.MatchIndex <= follower.SnapshotIndex && follower.MatchIndex < _log.LastIndex)) return;
        if (follower.HasCaughtUp(_log.LastIndex, _now, _options.ElectionTimeout)) follower.MarkCaughtUp();
    }

    /// <summary>
    /// Handles a snapshot from the leader (Raft §7, figure 13). If its last entry is already committed or in the log, the snapshot is only
    /// acknowledged, and the log is kept. It is installed anyway if the state machine is corrupt or cannot apply its next entry. A snapshot
    /// from an earlier term or from another cluster (one with other initial members) is ignored.
    /// </summary>
    private void OnSnapshotArrived(SnapshotArrived arrived)
    {
        if (arrived.Term < Term || HasOtherInitialMembers(HardState.ComputeFingerprint(arrived.Metadata.Founding))) return;
        Follow(arrived.Term, arrived.From);
        var metadata = arrived.Metadata;
        if (_installing is not null || _hasLostEntries) return;
        var isNeeded = arrived.IsStateDamaged ? metadata.Index >= AppliedIndex : arrived.IsNeededToApply && metadata.Index > AppliedIndex;
        if (_log.Matches(metadata.Index, metadata.Term) && !isNeeded)
        {
            Commit(metadata.Index);
            AcknowledgeSnapshot(metadata);
            return;
        }

        _installing = metadata;
        _effects.InstallSnapshot = metadata;
    }

    /// <summary>
    /// Moves the log and the indexes to the installed snapshot. Its configuration may record this member's data directory (its "binding"),
    /// which lets the member start voting.
    /// </summary>
    private void OnSnapshotInstalled(SnapshotInstalled installed)
    {
        var metadata = installed.Metadata;
        Invariant.Check(metadata.Equals(_installing), $"a snapshot up to {metadata.Index} was installed without a request");
        Invariant.Check(
            metadata.Index > _applyingIndex || _log.Matches(metadata.Index, metadata.Term),
            $"a snapshot up to {metadata.Index} was installed after entry {_applyingIndex}");
        _installing = null;
        if (!_log.Matches(metadata.Index, metadata.Term))
        {
            _log.Reset(metadata.Index, metadata.Term);
            _memberships.Restart(metadata);
            CommitIndex = metadata.Index;
            _verifiedIndex = Math.Min(_verifiedIndex, metadata.Index);
        }

        Commit(metadata.Index);
        _snapshotIndex = Math.Max(_snapshotIndex, metadata.Index);
        (_applyingIndex, AppliedIndex) = (Math.Max(_applyingIndex, metadata.Index), Math.Max(AppliedIndex, metadata.Index));
        AllowVoteByBinding();
        AcknowledgeSnapshot(metadata);
    }

    /// <summary>Acknowledges a snapshot. Its entries are committed, so every leader of this term or a later one has them.</summary>
    private void AcknowledgeSnapshot(SnapshotMetadata metadata)
    {
        if (Leader.IsNone || Leader == Self) return;
        _verifiedIndex = Math.Max(_verifiedIndex, metadata.Index);
        _acknowledgeTo = Leader;
        _acknowledgeTerm = Term;
    }
}
