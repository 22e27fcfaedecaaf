using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// Leader election (Raft §5.1, §5.2, §5.4.1), with pre-vote (dissertation §9.6) and leader stickiness (dissertation §6.2). Two rules go
// beyond the paper. (1) A vote counts only if it comes from the data directory (the "incarnation") that the log records for the voter, so
// that a member that lost its disk cannot vote twice. (2) A member may run on a "copy" of its data directory, such as a volume snapshot,
// that lacks entries which the member acknowledged. A majority that needs the vote of a copy is normally not enough, unless an operator has
// confirmed the copy. RaftCore.Identity.cs and RaftCore.Copies.cs have the details.
internal sealed partial class RaftCore
{
    private readonly SortedDictionary<MemberId, bool> _votes = [];
    private TimeSpan _leaderLastHeard;
    private MemberId _lastLeader;

    /// <summary>Whether a candidate with an older log has asked for a vote since this member last had an active leader.</summary>
    private bool _isAheadOfCandidate;

    /// <summary>
    /// Dissertation §9.6: first asks whether an election could be won, so that a disconnected node does not raise the term.
    /// </summary>
    private void BeginPreVote()
    {
        ChangeRole(Role.PreCandidate, RoleCause.LeaderSilent, _lastLeader);
        _votes.Clear();
        _votes[Self] = true;
        if (HasWon() && !DependsOnCopy()) Campaign(RoleCause.PreVotesWon, isTransfer: false);
        else RequestVotes(isPreVote: true, isTransfer: false);
    }

    /// <summary>
    /// Forgets a silent leader when this member cannot start an election itself. The member can then accept other candidates.
    /// </summary>
    private void ForgetLeader()
    {
        if (Role != Role.Follower || Leader.IsNone) return;
        Leader = MemberId.None;
        ChangeRole(Role.Follower, RoleCause.LeaderSilent, _lastLeader);
    }

    /// <summary>Raft §5.2: increments the term, votes for itself, and asks the others for their votes.</summary>
    private void Campaign(RoleCause cause, bool isTransfer)
    {
        var supporters = Supporters();

        // After a restore from a backup or a copied disk, later terms may already have been used. The "rollback fence" then supplies a term
        // beyond them. It is null in a normal election.
        var fence = isTransfer ? null : FindRollbackFence();
        ChangeState(_state with { Term = fence?.GetNextTerm(Term) ?? Term + 1, Vote = Self });
        if (IsCopy && IsSoleVoter) Branch = new(_log.LastIndex, _log.LastTerm, Term);
        ChangeRole(Role.Candidate, cause, _lastLeader, supporters);
        _votes.Clear();
        ResetElectionDeadline();
        RequestVotes(isPreVote: false, isTransfer);
    }

    private void RequestVotes(bool isPreVote, bool isTransfer)
    {
        foreach (var other in isPreVote && IsSoleVoterOnCopy ? Others() : OtherVoters())
        {
            Send(new RequestVote(
                _options.Group, Self, other, Term, _options.Incarnation, _log.LastIndex, _log.LastTerm, isPreVote, isTransfer)
            {
                CopyId = _directory.CopyId,
            });
        }
    }

    private void OnRequestVote(RequestVote request)
    {
        if (HasActiveLeader && !request.IsTransfer)
        {
            SendVoteReply(request, isGranted: false);
            return;
        }

        _isAheadOfCandidate |= !_log.IsUpToDate(request.LastLogIndex, request.LastLogTerm);
        if (IsCopy && !IsMember(request.From) && _log.IsUpToDate(request.LastLogIndex - 1, request.LastLogTerm))
            _directory.MarkOutdated(Membership);
        if (request.IsPreVote)
        {
            // A pre-vote is not binding, so neither the term nor the vote changes. A copy also asks learners that cannot vote yet.
            SendVoteReply(
                request,
                (CanVote || request.CopyId != 0) && request.Term >= Term && !UsesOldIncarnation(request)
                    && _log.IsUpToDate(request.LastLogIndex, request.LastLogTerm));
            return;
        }

        if (request.Term > Term) BecomeFollower(request.Term, MemberId.None, RoleCause.HigherTerm, request.From);
        var isGranted = CanVoteFor(request);
        if (isGranted)
        {
            ChangeState(_state with { Vote = request.From });
            ResetElectionDeadline();
        }

        SendVoteReply(request, isGranted);
    }

    /// <summary>
    /// Raft §5.2, §5.4.1: a node has one vote per term, and grants it only to a candidate whose log is at least as up to date as its own.
    /// A node cannot vote until the cluster has accepted its data directory.
    /// </summary>
    private bool CanVoteFor(RequestVote request) =>
        CanVote
        && request.Term == Term
        && (Vote.IsNone || Vote == request.From)
        && (Leader.IsNone || Leader == request.From)
        && !UsesOldIncarnation(request)
        && _log.IsUpToDate(request.LastLogIndex, request.LastLogTerm);

    /// <summary>Dissertation §6.2, §9.6: a node rejects vote requests if it is the leader or has heard from the leader recently.</summary>
    private bool HasActiveLeader =>
        Role == Role.Leader || (!Leader.IsNone && _now - _leaderLastHeard < _options.ElectionTimeout);

    private void SendVoteReply(RequestVote request, bool isGranted) =>
        Send(new RequestVoteReply(
            _options.Group, Self, request.From, Term, _options.Incarnation, request.Term, isGranted, request.IsPreVote)
        {
            IsCopy = RunsOnUnconfirmedCopy(Self),
            IsConfirmedCopy = IsCopy && _options.IsCopyConfirmed,
            CopyId = _directory.CopyId,
            RequestCopyId = request.CopyId,
        });

    private void OnRequestVoteReply(RequestVoteReply reply)
    {
        if (reply.Term > Term)
        {
            // Dissertation §4.2.3: a late reply from a removed member must not depose the leader.
            if (Role == Role.Leader && !IsMember(reply.From)) return;
            BecomeFollower(reply.Term, MemberId.None, RoleCause.HigherTerm, reply.From);
            return;
        }

        if (reply.IsPreVote && IsMember(reply.From)) _candidacy.RecordResponse(reply.From, _now);
        var expectedRole = reply.IsPreVote ? Role.PreCandidate : Role.Candidate;
        if (Role != expectedRole || reply.RequestTerm != Term) return;

        // A copy may have forgotten that it has campaigned in this term before. With a late reply from that time, it could lead the term
        // twice.
        if (_directory.IsUnconfirmedCopy && reply.RequestCopyId != _directory.CopyId) return;

        // Count a voter's reply only if it comes from the data directory recorded in the log. Otherwise a wiped member could vote twice.
        if (Membership.IsVoter(reply.From) && reply.Incarnation != Membership.GetIncarnation(reply.From)) return;
        _votes[reply.From] = reply.IsGranted;
        if (reply.IsCopy || reply.IsConfirmedCopy) _copies[reply.From] = reply;
        else _copies.Remove(reply.From);
        CountVotes();
    }

    /// <summary>
    /// Counts the candidate's own vote once it is durable. The vote requests are held back until then, so the election timeout
    /// restarts here.
    /// </summary>
    private void CountOwnVote()
    {
        if (Role != Role.Candidate || _votes.ContainsKey(Self) || !IsStateDurable) return;
        ResetElectionDeadline();
        _votes[Self] = true;
        CountVotes();
    }

    private void CountVotes()
    {
        // A majority is not enough if it relies on a copied data directory, which may lack acknowledged entries.
        if (HasWon() && !DependsOnCopy())
        {
            if (Role == Role.PreCandidate) Campaign(RoleCause.PreVotesWon, isTransfer: false);
            else BecomeLeader();
        }
        else if (Membership.IsDenied(id => _votes.TryGetValue(id, out var isGranted) && !isGranted))
        {
            BecomeFollower(Term, MemberId.None, RoleCause.ElectionLost, MemberId.None);
        }
    }

    private bool HasWon() => Membership.IsQuorum(HasGranted);

    private bool HasGranted(MemberId id) => _votes.GetValueOrDefault(id);

    private ImmutableArray<MemberId> Supporters() => [.. _votes.Where(vote => vote.Value).Select(vote => vote.Key)];

    /// <summary>Raft §5.1: becomes a follower because of a higher term, or because the term has a leader.</summary>
    private void BecomeFollower(long term, MemberId leader, RoleCause cause, MemberId other)
    {
        if (term > Term)
        {
            ChangeState(_state with { Term = term, Vote = MemberId.None });
            Leader = MemberId.None;
        }

        var previousRole = Role;
        var previousLeader = Leader;
        LeaveLeadership();
        if (previousRole == Role.Leader) ResetElectionDeadline();
        Leader = leader;
        if (previousRole != Role.Follower || previousLeader != leader) ChangeRole(Role.Follower, cause, other);
        _votes.Clear();
    }

    /// <summary>Follows the leader of the current or a later term, and restarts the election timeout.</summary>
    private void Follow(long term, MemberId leader)
    {
        Invariant.Check(term > Term || Role != Role.Leader, $"two leaders in term {term}: {Self} and {leader}");
        Invariant.Check(term > Term || Leader.IsNone || Leader == leader, $"two leaders in term {term}: {Leader} and {leader}");

        // Only the uninterrupted time under one leader shows that the cluster can do without this directory (see NeedsNewDirectory).
        if (term > Term || !HasActiveLeader) _outdatedSince = null;
        if (term > Term || Leader != leader)
        {
            _verifiedIndex = 0;
            _acknowledgeTo = MemberId.None;
            BecomeFollower(term, leader, RoleCause.LeaderHeard, leader);
            AllowVoteByBinding();
        }

        if (IsCopy && !IsMember(leader)) _directory.MarkOutdated(Membership);
        _lastLeader = leader;
        _leaderLastHeard = _now;
        _isAheadOfCandidate = false;
        _candidacy.LeaderHeard();
        ResetElectionDeadline();
    }

    private void BecomeLeader()
    {
        Invariant.Check(CanVote && Vote == Self, $"{Self} won term {Term} without having voted for itself");
        var supporters = Supporters();
        Leader = Self;
        _isAheadOfCandidate = false;
        ChangeRole(Role.Leader, RoleCause.VotesWon, MemberId.None, supporters);
        StartLeadership();
    }

    /// <summary>
    /// Sets the role and reports the change. <paramref name="other"/> is the member that caused it, if any, and <paramref name="votes"/>
    /// are this node's supporters.
    /// </summary>
    private void ChangeRole(Role role, RoleCause cause, MemberId other, ImmutableArray<MemberId> votes = default)
    {
        if (role is Role.Candidate or Role.PreCandidate) Leader = MemberId.None;
        var silence = _lastLeader.IsNone ? TimeSpan.Zero : _now - _leaderLastHeard;
        _effects.RoleChanges.Add(new(Role, role, Term, Leader, cause, other, silence, votes.IsDefault ? [] : votes));
        Role = role;
    }
}
