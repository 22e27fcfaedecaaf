using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// The leader's basic work: accepting proposals, exchanging heartbeats with the followers, and stepping down when a quorum stops replying
// (CheckQuorum, dissertation §6.2). An "incarnation" identifies a member's data directory, and to "bind" it is to record it in the
// configuration. A "session" is the index of the entry that added a member. "Founding" is a hash of the cluster's initial members, which
// exposes messages from another cluster.
internal sealed partial class RaftCore
{
    private Progress[] _followers = [];

    /// <summary>The number of the latest heartbeat round. Replies echo it, which confirms leadership for reads.</summary>
    private long _round;

    /// <summary>Whether this node is the leader, and is not transferring leadership.</summary>
    public bool AcceptsProposals => Role == Role.Leader && _transferTo.IsNone;

    /// <summary>
    /// Initializes the leader state synchronously, because a proposal may already be waiting in the mailbox.
    /// </summary>
    private void StartLeadership()
    {
        UpdateFollowers();
        TrackCopiesThatVoted();
        _round = 0;
        _leaderSince = _now;
        _transferTo = MemberId.None;
        _waitingSince.Clear();
        _slowDiskDetector.Restart();
        _heartbeatDeadline = _now + _options.Heartbeat;
        _quorumDeadline = _now + _options.ElectionTimeout;

        // Raft §8: append a no-op in the new term to commit earlier entries. The cluster's first leader appends the configuration instead.
        // After a restore from a backup, a "rollback fence" supplies a command that skips the revisions which the lost history may have
        // used. That command replaces the no-op, so that no linearizable read is served before the skip.
        var fence = FindRollbackFence();
        if (MembershipIndex == 0) AppendConfiguration(Membership);
        else if (fence is null) AppendOwn(EntryKind.Noop, ReadOnlyMemory<byte>.Empty);
        if (fence is not null) AppendOwn(EntryKind.Command, fence.CreateSkipCommand(mayBeMove: !IsFreshlyRestored, _log.LoadedEntries));
    }

    private void LeaveLeadership()
    {
        if (Role != Role.Leader) return;
        _followers = [];
        RejectReads();
        RejectPendingChanges();
        _transferTo = MemberId.None;
    }

    /// <summary>
    /// Appends an entry in this leader's term. Each entry also raises the rate limit for lagging followers, so that they can outpace the
    /// log.
    /// </summary>
    private Entry AppendOwn(EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        Invariant.Check(Role == Role.Leader, $"{Self} appends an entry in term {Term}, although it is not the leader");
        var entry = new Entry(_log.LastIndex + 1, Term, kind, payload);
        _log.Append(entry);
        _memberships.Appended(entry);
        _catchUp.Grant(CatchUpGrowthFactor * entry.SizeBytes);
        return entry;
    }

    private void OnPropose(Propose propose)
    {
        if (!AcceptsProposals || (propose.OnlyInTerm != 0 && propose.OnlyInTerm != Term))
        {
            _effects.Refused.Add(new(propose.RequestId));
            return;
        }

        // Limit uncommitted entries. They stay in the log even if their clients give up, so the log could otherwise grow without bound.
        if (!propose.IsExemptFromLimit && _log.SizeBetween(CommitIndex, _log.LastIndex) > _options.UncommittedSizeBytes)
        {
            _effects.Refused.Add(new(propose.RequestId, IsOverloaded: true));
            return;
        }

        var entry = AppendOwn(propose.Kind, propose.Payload);
        _effects.Accepted.Add(new(propose.RequestId, entry.Index, entry.Term));
    }

    private void BroadcastHeartbeat()
    {
        _heartbeatDeadline = _now + _options.Heartbeat;
        _round++;
        foreach (var follower in _followers) SendHeartbeat(follower, _round);
    }

    private void SendHeartbeat(Progress follower, long round)
    {
        var commitIndex = follower.SentCommitIndex = Math.Min(CommitIndex, follower.MatchIndex);
        Send(new Heartbeat(_options.Group, Self, follower.Id, Term, _options.Incarnation, commitIndex, round)
        {
            Session = follower.Session,
            Founding = Fingerprint,
            CommitTerm = commitIndex >= _log.BaseIndex ? _log.TermAt(commitIndex) : 0,
            KnownIncarnation = Math.Max(follower.Incarnation, Membership.GetIncarnation(follower.Id)),
            Priority = _options.Priority,
            CaughtUpCopyId = follower.Copy is { } copy && !IsCatchingUpOnCopy(follower) ? copy.Id : 0,
        });
    }

    /// <summary>
    /// Follows the heartbeat's sender. The heartbeat also shows what the leader knows about this member, which reveals whether the member's
    /// data directory has lost acknowledged entries (<see cref="CheckDirectory"/>).
    /// </summary>
    private void OnHeartbeat(Heartbeat heartbeat)
    {
        if (HasOtherInitialMembers(heartbeat.Founding)) return;
        if (heartbeat.Term < Term)
        {
            // Reply with the current term, so that the stale leader steps down.
            SendHeartbeatReply(heartbeat, round: 0);
            return;
        }

        Follow(heartbeat.Term, heartbeat.From);
        _session = heartbeat.Session;
        CheckDirectory(heartbeat);

        // Commit only entries verified by an AppendEntries from this leader. Later entries may conflict with its log.
        Commit(Math.Min(heartbeat.CommitIndex, _verifiedIndex));
        if (heartbeat.Round != Heartbeat.CommitNotice) SendHeartbeatReply(heartbeat, heartbeat.Round);

        // Probe which voters are reachable, for leader priorities. A pre-vote serves as the probe, because it changes nothing (dissertation
        // §9.6) and every release replies to it. A rejection also proves the connection.
        if (_candidacy.TryBeginProbe(heartbeat, _now) && IsFitToLead) RequestVotes(isPreVote: true, isTransfer: false);
    }

    private bool IsFitToLead => IsNodeFit && CanVote && CanCampaign && SlowDisk is null;

    private void SendHeartbeatReply(Heartbeat heartbeat, long round) =>
        Send(new HeartbeatReply(_options.Group, Self, heartbeat.From, Term, _options.Incarnation, round, CanVote && !_hasLostEntries)
        {
            Session = heartbeat.Session,
            CopyId = _directory.CopyId,
            HealthIssue = HealthIssue,
            Candidacy = _candidacy.Describe(heartbeat, IsFitToLead, isSlow: SlowDisk is not null, _now),
        });

    private void OnHeartbeatReply(HeartbeatReply reply)
    {
        if (AcceptReply(reply, reply.CanVote, reply.Session, reply.CopyId) is not { } follower) return;
        follower.LastReply = reply;
        follower.ConfirmRound(reply.Round);
        ConfirmReads();
        RetryAppend(follower);
    }

    /// <summary>
    /// Records a reply and returns the sender's progress. Returns null if this node is no longer the leader, or if the reply is stale: it
    /// comes from an earlier term, from the sender's previous data directory, or from before the sender was removed and added again.
    /// </summary>
    private Progress? AcceptReply(RaftMessage reply, bool canVote, long session, ulong copyId)
    {
        if (reply.Term > Term)
        {
            // Dissertation §4.2.3: ignore removed members.
            if (!IsMember(reply.From)) return null;
            BecomeFollower(reply.Term, MemberId.None, RoleCause.HigherTerm, reply.From);
            return null;
        }

        if (Role != Role.Leader || reply.Term < Term) return null;
        var follower = FindProgress(reply.From);
        if (follower is null || reply.Incarnation < follower.Incarnation || session != follower.Session) return null;
        if (reply.Incarnation > follower.Incarnation) follower.ResetIncarnation(reply.Incarnation, _log.LastIndex);
        TrackCopy(follower, copyId);
        follower.CanVote = canVote;
        follower.LastHeard = _now;

        // A member that was removed and added again with the same data directory can still vote, but the configuration has no incarnation
        // for it. Normally the leader waits for the member's Introduction message, which also carries its name. If the name is already
        // known, the leader binds the incarnation now.
        if (canVote && Membership.Find(reply.From) is { Incarnation: 0, Contact.Name.Length: > 0 })
            Bind(reply.From, reply.Incarnation, null);
        return follower;
    }

    private Progress? FindProgress(MemberId id)
    {
        foreach (var follower in _followers)
            if (follower.Id == id)
                return follower;
        return null;
    }

    /// <summary>
    /// Dissertation §6.2: a leader that has not heard from a quorum for an election timeout steps down, so that its clients look for
    /// another leader.
    /// </summary>
    private void CheckQuorum()
    {
        if (_now < _quorumDeadline) return;
        _quorumDeadline = _now + _options.ElectionTimeout / 4;
        if (HasHealthyMajority(Membership) || AreAllVotersReachable()) return;
        BecomeFollower(Term, MemberId.None, RoleCause.QuorumLost, MemberId.None);
    }

    /// <summary>
    /// Whether this node is the leader and every other voter has caught up, has replied within an election timeout, and counts for
    /// quorums. Only then can the cluster safely tolerate the loss of a voter's disk.
    /// </summary>
    public bool AreAllVotersHealthy(TimeSpan now) => Role == Role.Leader && OtherVoters().All(id =>
        FindCounted(id) is { } follower && now - follower.LastHeard < _options.ElectionTimeout
        && follower.HasCaughtUp(_log.LastIndex, now, _options.ElectionTimeout));

    /// <summary>Whether a follower's replies count for a quorum.</summary>
    public bool CountsForQuorum(Progress follower) => IsProven(follower) && !IsCatchingUpOnCopy(follower);

    /// <summary>
    /// Whether a log entry records the follower's current data directory, and the follower knows that this entry is committed. A follower
    /// therefore never helps commit the entry that gives it a vote.
    /// </summary>
    private bool IsProven(Progress follower) => follower.CanVote && follower.Incarnation == Membership.GetIncarnation(follower.Id);

    /// <summary>Returns a follower's progress, or null unless the follower counts toward a quorum.</summary>
    private Progress? FindCounted(MemberId id) => FindProgress(id) is { } follower && CountsForQuorum(follower) ? follower : null;
}
