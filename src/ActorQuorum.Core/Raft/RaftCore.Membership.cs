using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// Membership changes by joint consensus (Raft §6, dissertation §4.3). To change the voters, the leader appends the joint configuration
// C_old,new and, once that is committed, C_new. Only one change runs at a time, and a configuration takes effect as soon as it is appended.
internal sealed partial class RaftCore
{
    /// <summary>How long a leader tries to notify a member of its removal, in election timeouts.</summary>
    private const int RemovalNoticeTimeouts = 10;

    private TimeSpan _leaderSince;

    /// <summary>The request ID of the change in progress, or null if no caller waits for one.</summary>
    private long? _changeRequest;

    /// <summary>A request to remove this leader, which waits while leadership is being transferred.</summary>
    private ChangeMembers? _deferredChange;
    private ConfigurationInUse? _reportedConfiguration;

    /// <summary>Whether the latest configuration is committed and not joint, so that the next change can begin.</summary>
    private bool IsSettled => MembershipIndex <= CommitIndex && !Membership.IsJoint;

    /// <summary>
    /// Raft §6 and the 2015 correction to dissertation §4.1: a leader must commit an entry in its own term before it changes the
    /// membership. Otherwise two successive leaders could make conflicting changes.
    /// </summary>
    private bool HasCommittedInTerm => _log.TermAt(CommitIndex) == Term;

    private void OnChangeMembers(ChangeMembers request)
    {
        if (!AcceptsProposals)
        {
            RejectChange(request, MembershipRejection.NotLeader, "this member is not the leader");
            return;
        }

        if (!HasCommittedInTerm)
        {
            RejectChange(request, MembershipRejection.NotReady, "the leader has just been elected");
            return;
        }

        if (!IsSettled || _changeRequest is not null)
        {
            // Without a request ID, the leader started the current change itself, for example to promote a learner. The caller could not
            // foresee that, so it gets NotReady, which is retried, instead of ChangeInProgress.
            var refusal = _changeRequest is null ? MembershipRejection.NotReady : MembershipRejection.ChangeInProgress;
            RejectChange(request, refusal, "another membership change is in progress");
            return;
        }

        var plan = PlanChange(request.Change);
        if (plan.Next is not { } next)
        {
            RejectChange(request, plan.Refusal, plan.Text);
            return;
        }

        // A leader transfers leadership before it is removed, so that the cluster is not left without a leader. The request is then retried
        // on the new leader. If no successor is available, the removal begins immediately.
        if (!next.Voters.Any(voter => voter.Id == Self)) OnHandOver(next);
        if (_transferTo.IsNone) BeginChange(request.RequestId, next);
        else _deferredChange = request;
    }

    private MembershipPlan PlanChange(MembershipChange change)
    {
        var plan = MembershipPlan.For(Membership, change, _log.LastIndex + 1);
        if (plan.Next is not { IsJoint: true } next) return plan;
        if (change is PromoteMembers promote && RejectIfLagging(promote.Members) is { } refusal) return refusal;
        if (HasHealthyMajority(next)) return plan;

        // No majority seems reachable, but a leader that was just elected or paused may simply not have read the members' replies yet.
        if (_now - _leaderSince < _options.ElectionTimeout)
            return new(null, MembershipRejection.NotReady, "the leader has just been elected");
        if (WasRecentlyPaused) return new(null, MembershipRejection.NotReady, "the leader was paused");
        return new(
            null, MembershipRejection.NoMajority,
            "the leader cannot reach a majority of the new voters, so the change could never complete");
    }

    /// <summary>
    /// Resumes this leader's own removal if no successor took over in time. The node remains the leader until the change is committed.
    /// </summary>
    private void ResumeDeferredChange()
    {
        if (_deferredChange is not { } request) return;
        _deferredChange = null;
        var plan = PlanChange(request.Change);
        if (plan.Next is { } next) BeginChange(request.RequestId, next);
        else RejectChange(request, plan.Refusal, plan.Text);
    }

    private void BeginChange(long requestId, Membership next)
    {
        _changeRequest = requestId;
        AppendConfiguration(next);
    }

    private void AppendConfiguration(Membership membership)
    {
        Invariant.Check(
            MembershipIndex <= CommitIndex, $"a configuration is appended although the one at entry {MembershipIndex} is not committed");
        var complete = membership.Select(member => member with { Contact = member.Contact.Or(ContactFromFile(member.Id)) });
        AppendOwn(EntryKind.Configuration, complete.Encode());
        UpdateFollowers();

        // The replies that the leader already has may be a quorum now, and a sole voter gets no further reply.
        ConfirmReads();
    }

    /// <summary>Returns a member's name and addresses from the node's configuration file.</summary>
    private MemberContact ContactFromFile(MemberId id) =>
        _options.Contacts.FirstOrDefault(member => member.Id == id)?.Contact ?? MemberContact.Unknown;

    /// <summary>
    /// Raft §6: once C_old,new is committed, the leader appends C_new, even if a previous leader began the change. Once C_new is committed,
    /// the leader responds to the caller, and steps down if it is not a voter in C_new.
    /// </summary>
    private void AdvanceMembership()
    {
        if (Role != Role.Leader || MembershipIndex > CommitIndex || !HasCommittedInTerm) return;
        var latest = Membership;
        if (latest.IsJoint)
        {
            AppendConfiguration(MembershipPlan.LeaveJoint(latest));
            return;
        }

        if (_changeRequest is { } requestId) _effects.ChangesDone.Add(new(requestId, latest));
        _changeRequest = null;
        if (!latest.IsVoter(Self)) StepDownAsNonVoter();
        else if (_transferTo.IsNone) AdvancePromotions();
    }

    /// <summary>
    /// Broadcasts the commit index, asks the best successor to start an election, and becomes a follower.
    /// </summary>
    private void StepDownAsNonVoter()
    {
        BroadcastHeartbeat();
        if (BestSuccessor(Membership) is { } successor)
            Send(new TimeoutNow(_options.Group, Self, successor.Id, Term, _options.Incarnation));
        BecomeFollower(Term, MemberId.None, RoleCause.Detached, MemberId.None);
    }

    /// <summary>
    /// Fails the pending changes when leadership is lost. The outcome of a change in progress is unknown, whereas a deferred change
    /// was never started.
    /// </summary>
    private void RejectPendingChanges()
    {
        if (_deferredChange is { } request)
            RejectChange(request, MembershipRejection.NotLeader, "this member has transferred its leadership");
        if (_changeRequest is { } requestId)
        {
            _effects.ChangesRefused.Add(
                new(requestId, MembershipRejection.OutcomeUnknown, "the leader lost its leadership during the membership change"));
        }

        _deferredChange = null;
        _changeRequest = null;
    }

    private void RejectChange(ChangeMembers request, MembershipRejection refusal, string text) =>
        _effects.ChangesRefused.Add(new(request.RequestId, refusal, text));

    /// <summary>
    /// Updates the list of followers to match the configuration. A removed member is kept for a while, so that it learns of its removal.
    /// Otherwise it would stop receiving heartbeats and start elections.
    /// </summary>
    private void UpdateFollowers()
    {
        var latest = Membership;
        var followers = new List<Progress>();
        foreach (var member in latest.Members)
            if (member.Id != Self)
                followers.Add(GetOrCreateProgress(member));
        foreach (var follower in _followers)
        {
            if (latest.Find(follower.Id) is not null) continue;
            follower.MarkRemoved(MembershipIndex, _now + (_options.ElectionTimeout * RemovalNoticeTimeouts));
            followers.Add(follower);
        }

        _followers = [.. followers.OrderBy(follower => follower.Id)];
    }

    /// <summary>
    /// Keeps a member's progress unless the member was removed and added again, which gives it a new session (the index of the entry that
    /// added it).
    /// </summary>
    private Progress GetOrCreateProgress(ClusterMember member) =>
        FindProgress(member.Id) is { } known && known.Session == member.Session
            ? known
            : new(member.Id, member.Session, _log.LastIndex + 1, _now) { Contact = member.Contact };

    /// <summary>Stops tracking a removed member once it has the committed entry that removes it, or once its deadline passes.</summary>
    private void RemoveDeparted()
    {
        foreach (var follower in _followers)
        {
            if (follower.RemovalIndex == 0) continue;
            var hasRemovalEntry = follower.MatchIndex >= follower.RemovalIndex && CommitIndex >= follower.RemovalIndex;
            if (hasRemovalEntry) SendHeartbeat(follower, Heartbeat.CommitNotice);
            if (hasRemovalEntry || _now >= follower.RemovalDeadline) _followers = [.. _followers.Except([follower])];
        }
    }

    /// <summary>
    /// Whether a quorum of the new configuration is reachable and able to vote. Otherwise the cluster could never leave joint consensus.
    /// </summary>
    private bool HasHealthyMajority(Membership next) =>
        next.IsQuorum(id => id == Self ? !_directory.IsUnconfirmedCopy : FindCounted(id) is { } follower && IsReachable(follower));

    private bool IsReachable(Progress follower) => _now - follower.LastHeard < _options.ElectionTimeout;

    /// <summary>
    /// Whether this member may start an election. It may not while it installs a snapshot, or if its data directory has been replaced by a
    /// newer one or has lost entries. Unless it is a voter, it must also be <see cref="IsNeededAsCandidate"/>.
    /// </summary>
    public bool CanCampaign =>
        _installing is null && !IsSuperseded && !_hasLostEntries && (Membership.IsVoter(Self) || IsNeededAsCandidate);

    /// <summary>
    /// Dissertation §4.2.2: during a change, a non-voter (a learner or a removed member) can still be a voter in a candidate's log. If the
    /// non-voter's log is newer, it denies the vote, and may be the only node that can win, so it campaigns without counting its
    /// own vote, and steps down after its first commit. A member whose removal is committed is never needed.
    /// </summary>
    private bool IsNeededAsCandidate => _isAheadOfCandidate && (IsMember(Self) || MembershipIndex > CommitIndex);

    private bool IsMember(MemberId id) => Membership.Find(id) is not null;

    private IEnumerable<MemberId> Others() => Membership.Members.Select(member => member.Id).Where(id => id != Self);

    private IEnumerable<MemberId> OtherVoters() => Others().Where(Membership.IsVoter);

    /// <summary>
    /// Adds the configuration to the effects if it, its commit state or the number of removed members still being notified has changed.
    /// </summary>
    private void ReportConfiguration()
    {
        var (latest, isCommitted) = (Membership, MembershipIndex <= CommitIndex);
        var departing = 0;
        foreach (var follower in _followers)
            if (follower.RemovalIndex > 0)
                departing++;
        if (_reportedConfiguration is { } previous
            && previous.Latest == latest && previous.IsCommitted == isCommitted && previous.Departing.Length == departing) return;
        ImmutableArray<ClusterMember> leaving = departing == 0
            ? []
            : [.. _followers
                .Where(follower => follower.RemovalIndex > 0)
                .Select(follower => new ClusterMember(follower.Id, follower.Incarnation)
                {
                    Session = follower.Session, Contact = follower.Contact,
                })];
        _effects.Configuration = _reportedConfiguration = new(latest, isCommitted, leaving);
    }
}
