using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// Leadership transfer (dissertation §3.10), which the API calls a hand-over. The leader stops accepting proposals, waits until the
// successor has its whole log, and sends it TimeoutNow, which makes it start an election immediately.
internal sealed partial class RaftCore
{
    private MemberId _transferTo;
    private TimeSpan _transferDeadline;
    private bool _isTransferSent;

    /// <summary>
    /// Starts a leadership transfer, which is cancelled after an election timeout. Proposals are rejected meanwhile, so that the successor
    /// can catch up.
    /// </summary>
    private void OnHandOver(Membership membership, MemberId successor = default)
    {
        if (!AcceptsProposals || BestSuccessor(membership, successor) is not { } best) return;
        _transferTo = best.Id;
        _isTransferSent = false;
        _transferDeadline = _now + _options.ElectionTimeout;
        CheckTransfer();
    }

    /// <summary>
    /// Chooses among the voters that are reachable and count for quorums, or returns null. The highest priority wins, and then the longest
    /// matching log. If <paramref name="only"/> is given, no other member is considered.
    /// </summary>
    private Progress? BestSuccessor(Membership membership, MemberId only = default)
    {
        var usesPriorities = Array.Exists(_followers, follower => follower.LastReply?.Candidacy is not null);
        Progress? best = null;
        foreach (var follower in _followers)
        {
            if (!only.IsNone && follower.Id != only) continue;
            if (membership.Find(follower.Id) is not { IsVoter: true } || !CountsForQuorum(follower) || !IsReachable(follower)) continue;
            if (best is null || Rank(follower).CompareTo(Rank(best)) > 0) best = follower;
        }

        return best;

        // A follower that is behind may not catch up before the transfer is cancelled, so its priority does not count.
        (int, long) Rank(Progress follower) => (usesPriorities && KeepsUp(follower) ? follower.Priority : -1, follower.MatchIndex);
    }

    private bool KeepsUp(Progress follower) =>
        follower.MatchIndex >= CommitIndex || follower.HasCaughtUp(_log.LastIndex, _now, _options.ElectionTimeout);

    /// <summary>
    /// Transfers leadership if the disk hangs, or is much slower than those of a quorum. Heartbeats never touch the disk, so this node
    /// would otherwise remain the leader while its clients wait. This check is not part of the Raft paper.
    /// </summary>
    private void CheckDisk()
    {
        if (WasRecentlyPaused) _slowDiskDetector.Restart();
        if (_slowDiskDetector.CheckLeader(_now) || IsDiskHung) OnHandOver(Membership);
    }

    private void CheckTransfer()
    {
        if (Role != Role.Leader || _transferTo.IsNone) return;
        if (_now >= _transferDeadline)
        {
            _transferTo = MemberId.None;
            ResumeDeferredChange();
            return;
        }

        if (_isTransferSent || FindProgress(_transferTo) is not { } successor || successor.MatchIndex < _log.LastIndex) return;
        _isTransferSent = true;
        Send(new TimeoutNow(_options.Group, Self, _transferTo, Term, _options.Incarnation));
    }

    private void OnTimeoutNow(TimeoutNow timeout)
    {
        if (timeout.Term != Term || timeout.From != Leader || Role != Role.Follower || !CanVote || !CanCampaign) return;

        // A copy needs the pre-vote to learn of terms that it has forgotten.
        if (_directory.IsUnconfirmedCopy) return;
        _votes.Clear();
        Campaign(RoleCause.HandedOver, isTransfer: true);
    }
}
