using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// Commitment (Raft §5.3, §5.4.2): the leader advances the commit index to the highest entry of its term that a quorum has stored, and
// notifies the followers.
internal sealed partial class RaftCore
{
    /// <summary>The index of this follower's last acknowledgement if that declined a commit notice, and otherwise zero.</summary>
    private long _declinedIndex;

    /// <summary>Whether a request or a watch on this member waits for commits. Set it before each <see cref="EndTurn"/>.</summary>
    public bool HasWaiters { get; set; } = true;

    /// <summary>Whether this follower has entries whose commit the leader will announce only with its next regular message.</summary>
    public bool HasDeclinedCommitNotice => _declinedIndex > CommitIndex;

    /// <summary>The protocol itself waits for a new configuration, and for the first commit of a term.</summary>
    private bool NeedsCommitNotice => HasWaiters || MembershipIndex > CommitIndex || _log.TermAt(CommitIndex) != Term;

    /// <summary>
    /// Raft §5.4.2: a leader counts replicas only for entries from its own term. Earlier entries are committed indirectly (figure 8).
    /// </summary>
    private void AdvanceCommit()
    {
        if (Role != Role.Leader) return;
        var index = Math.Max(Membership.GetQuorumIndex(GetMatchIndex), GetIndexOfAllVoters());
        if (index <= CommitIndex || _log.TermAt(index) != Term) return;
        Commit(index);
        _slowDiskDetector.OnCommitted(index, _now);
    }

    /// <summary>
    /// Notifies followers of a new commit index immediately, instead of with the next heartbeat (Raft §5.3). A follower with entries in
    /// flight is notified when it acknowledges them, so under load the commit index travels with the next entries. A follower on
    /// which nobody waits declines the notice, which would only wake it.
    /// </summary>
    private void SendCommitNotices()
    {
        foreach (var follower in _followers)
            if (follower is { IsProbing: false, InFlightCount: 0, DeclinesCommitNotice: false }
                && Math.Min(CommitIndex, follower.MatchIndex) > follower.SentCommitIndex)
                SendHeartbeat(follower, Heartbeat.CommitNotice);
    }

    /// <summary>
    /// <see cref="FindMatchIndex"/> as a cached delegate, which saves the leader an allocation for every batch of inputs.
    /// </summary>
    private Func<MemberId, long> GetMatchIndex => field ??= FindMatchIndex;

    /// <summary>
    /// Returns a member's match index, or zero if it does not count for quorums because its data directory is a copy or is not
    /// recorded yet. For the leader itself, only durable entries count.
    /// </summary>
    private long FindMatchIndex(MemberId id)
    {
        if (id == Self) return _directory.IsUnconfirmedCopy ? 0 : _log.DurableIndex;
        return FindCounted(id)?.MatchIndex ?? 0;
    }

    /// <summary>
    /// Advances the commit index. If the committed entries include the configuration that records this member's data directory (its
    /// "binding"), the member may start voting.
    /// </summary>
    private void Commit(long index)
    {
        if (index <= CommitIndex) return;
        Invariant.Check(index <= _log.LastIndex, $"the commit index {index} is after the last entry {_log.LastIndex}");
        CommitIndex = index;
        AllowVoteByBinding();
    }
}
