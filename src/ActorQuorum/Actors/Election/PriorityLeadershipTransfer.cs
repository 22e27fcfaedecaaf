using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Implements leader election priorities: decides when the leader transfers leadership (Raft dissertation §3.10) to a member with a higher
/// <c>election.priority</c>. Only the <see cref="ElectionActor"/> uses the classes in this file.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Each follower reports its priority and whether it is healthy enough to lead (<see cref="LeaderEligibility"/>).</item>
/// <item>The leader tracks how long each follower with a higher priority has been ready (<see cref="SuccessorMonitor"/>).</item>
/// <item>When the best follower has been ready for long enough, the leader starts the transfer.</item>
/// <item>Each failure doubles the time for which that follower must be ready (<see cref="LeadershipTransferBackoff"/>).</item>
/// </list>
/// Each member states only its own priority, and leadership moves only to a higher one, so configuration files that disagree cannot cause a
/// cycle (docs/internals/protocols.md, "Priorities").
/// </remarks>
internal sealed class PriorityLeadershipTransfer(ReplicaView replica, ElectionOptions options, ILogger logger, RaftCore core)
{
    /// <summary>How long a member must be ready without a break, in election timeouts. Each failure doubles this time.</summary>
    private const int ReadyTimeouts = 10;

    /// <summary>
    /// A leader with priority 0 should not lead at all, so it requires only this many heartbeat intervals of readiness: just enough to hear
    /// from all followers before it chooses.
    /// </summary>
    private const int ReadyHeartbeats = 2;

    /// <summary>The time allowed for an attempt, in election timeouts: one for the transfer, and two for the election.</summary>
    private const int AttemptTimeouts = 3;

    private readonly LeadershipTransferBackoff _backoff = new();
    private SuccessorMonitor? _successors;
    private (MemberId Successor, TimeSpan Deadline)? _attempt;
    private long _handedOverInTerm;

    public void OnRoleChange(RoleChange change)
    {
        if (change.Cause == RoleCause.HandedOver) _handedOverInTerm = change.Term;
    }

    public void OnConnectionLost(MemberId member) => _successors?.RecordAbsence(member);

    public void OnLeaderHeard(Heartbeat heartbeat, TimeSpan now)
    {
        _backoff.RecordLeader(heartbeat.From, heartbeat.Priority, now);
        if (heartbeat.From == _attempt?.Successor) _attempt = null;
    }

    /// <summary>Returns the leadership transfer to start, or null.</summary>
    public HandOver? Tick(TimeSpan now)
    {
        if (_attempt is var (failed, deadline) && now >= deadline) OnAttemptFailed(failed, now);
        if (core.Role != Role.Leader) return null;
        _backoff.RecordLeader(core.Self, options.Priority, now);
        if (_successors is null || _successors.Term != core.Term) _successors = new(replica, options, core, now);
        _successors.Update(now);

        // A transfer during a membership change would leave the caller of that change without a response.
        var isChangingMembers = core.Membership.IsJoint || core.MembershipIndex > core.CommitIndex;
        if (_attempt is not null || isChangingMembers || Choose(_successors, now) is not { } successor) return null;
        logger.LogInformation(
            "{Node} is transferring leadership to {Successor}, which has a higher election.priority ({Higher} instead of {Priority})",
            replica.Name, replica.NameOf(successor.Id), successor.Priority, options.Priority);
        _attempt = (successor.Id, now + options.Timeout * AttemptTimeouts);
        return new(successor.Id);
    }

    /// <summary>
    /// Returns the ready follower with the highest priority, or null if that follower has not been ready for long enough yet. Waiting for
    /// it avoids a transfer to the second best and then another one. A follower with earlier failures is not waited for.
    /// </summary>
    private Progress? Choose(SuccessorMonitor successors, TimeSpan now)
    {
        (Progress? Follower, bool IsDue) best = default;
        foreach (var follower in core.Followers)
        {
            if (successors.GetReadySince(follower.Id) is not { } since) continue;
            var failures = _backoff.CountFailures(follower.Id, now);
            var isDue = now - since >= GetWait(failures) && !IsHeld(successors, follower.Id, now);
            if (!isDue && failures > 0) continue;
            if (best.Follower is null || (follower.Priority, isDue).CompareTo((best.Follower.Priority, best.IsDue)) > 0)
                best = (follower, isDue);
        }

        return best.IsDue ? best.Follower : null;
    }

    private TimeSpan GetWait(int failures) =>
        options.Priority == 0 && failures == 0 ? options.Heartbeat * ReadyHeartbeats : options.Timeout * (ReadyTimeouts << failures);

    /// <summary>
    /// Returns whether this leader must not yet transfer leadership to <paramref name="member"/>, because it only just received leadership
    /// by a transfer, which an operator may have requested. There is no such hold if <paramref name="member"/> has been absent since then:
    /// the operator probably moved leadership away to restart that member, and the restart is over.
    /// </summary>
    private bool IsHeld(SuccessorMonitor successors, MemberId member, TimeSpan now) =>
        options.Priority > 0 && _handedOverInTerm == successors.Term && now - successors.Start < LeaderEligibility.HandOverHold
        && !successors.WasAbsent(member);

    private void OnAttemptFailed(MemberId successor, TimeSpan now)
    {
        _attempt = null;
        _backoff.RecordFailure(successor, now);
        _successors?.Reset(successor);
        logger.LogWarning(
            "{Successor} did not take over the leadership from {Node}, and must be healthy for {Seconds:0.#} s before the next attempt. "
            + "Check its disk and network, or lower its election.priority",
            replica.NameOf(successor), replica.Name, GetWait(_backoff.CountFailures(successor, now)).TotalSeconds);
    }
}

/// <summary>Tracks, for one term of this leader, since when each follower with a higher priority has been ready to take over.</summary>
internal sealed class SuccessorMonitor(ReplicaView replica, ElectionOptions options, RaftCore core, TimeSpan start)
{
    private readonly TrailingIndex _appended = new(options.Timeout, core.Log.LastIndex);
    private readonly Dictionary<MemberId, TimeSpan> _readySince = [];
    private readonly HashSet<MemberId> _absentees = [];

    public long Term { get; } = core.Term;

    public TimeSpan Start => start;

    /// <summary>Returns null if the member is not ready.</summary>
    public TimeSpan? GetReadySince(MemberId member) => _readySince.TryGetValue(member, out var since) ? since : null;

    /// <summary>Whether the member has been silent or disconnected in this term, as it is during a restart.</summary>
    public bool WasAbsent(MemberId member) => _absentees.Contains(member);

    public void RecordAbsence(MemberId member)
    {
        _absentees.Add(member);
        Reset(member);
    }

    public void Reset(MemberId member) => _readySince.Remove(member);

    public void Update(TimeSpan now)
    {
        _appended.Follow(core.Log.LastIndex, now);
        foreach (var follower in core.Followers)
        {
            if (IsSilent(follower, now)) RecordAbsence(follower.Id);
            else if (IsReady(follower, now)) _readySince.TryAdd(follower.Id, now);
            else Reset(follower.Id);
        }
    }

    /// <summary>
    /// Whether the follower could take over: it has a higher priority, can vote, keeps up with the log, has no alarm, and reaches the other
    /// voters.
    /// </summary>
    private bool IsReady(Progress follower, TimeSpan now) =>
        follower.Priority > options.Priority && IsVoting(follower) && follower.MatchIndex >= _appended.Value
        && !LeaderEligibility.HasAlarm(replica, follower.Id) && IsFullyConnected(follower, now);

    /// <summary>
    /// Whether the follower reaches every voter that this leader reaches, so that a voter that is down does not prevent a transfer. A
    /// follower that has not reported its connections is trusted.
    /// </summary>
    private bool IsFullyConnected(Progress follower, TimeSpan now) =>
        follower.LastReply?.Candidacy is not { Reaches: var reached }
        || (reached.Contains(core.Self) && core.Followers.All(other =>
            other == follower || !IsVoting(other) || IsSilent(other, now) || reached.Contains(other.Id)));

    private bool IsVoting(Progress follower) => core.Membership.IsVoter(follower.Id) && core.CountsForQuorum(follower);

    private bool IsSilent(Progress follower, TimeSpan now) => now - follower.LastHeard >= options.Timeout;
}

/// <summary>
/// Decides whether this node is healthy enough to lead, by criteria that the Raft core cannot see: apply lag, disk space, alarms, diverged
/// state and shutdown.
/// </summary>
internal sealed class LeaderEligibility(
    ReplicaView replica, ElectionOptions options, MemberHealthView health, DiskSpaceAccount? diskSpace)
{
    /// <summary>
    /// How long election priorities leave a requested leadership transfer in place. This gives an operator time to stop the former leader.
    /// </summary>
    public static readonly TimeSpan HandOverHold = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a former leader declines to lead. It is shorter than <see cref="HandOverHold"/>, so that the node counts as ready again by
    /// the time that the hold expires.
    /// </summary>
    private static readonly TimeSpan s_resignation = TimeSpan.FromSeconds(45);

    private readonly TrailingIndex _committed = new(options.Timeout, first: 0);
    private TimeSpan _declinesUntil;

    public static bool HasAlarm(ReplicaView view, MemberId member) =>
        view.State.View.Alarms is { IsEmpty: false } alarms
        && alarms.Raised.Concat(alarms.Activated).Any(alarm => alarm.MemberId == member.Value);

    /// <summary>
    /// Records that this leader was asked to transfer leadership. It may be about to stop, so it declines to lead for a while.
    /// </summary>
    public void Resign(TimeSpan now) => _declinesUntil = now + s_resignation;

    /// <summary>Returns whether this node is healthy enough to lead.</summary>
    public bool Check(long commitIndex, long appliedIndex, TimeSpan now)
    {
        _committed.Follow(commitIndex, now);
        return now >= _declinesUntil && appliedIndex >= _committed.Value && !replica.IsDivergent
            && diskSpace is not { IsNearReserve: true }
            && replica is { IsStopping: false, DiskSpace: DiskSpace.Enough } && health.DrainCause is null
            && !HasAlarm(replica, replica.Self);
    }
}

/// <summary>
/// Counts how often each member has failed to take or keep the leadership. Followers count too, because any of them may be the next
/// leader. The counts are kept only in memory.
/// </summary>
internal sealed class LeadershipTransferBackoff
{
    private const int MaxFailures = 6;

    /// <summary>A member that has led for this long has recovered. If it loses the role sooner, that counts as a failure.</summary>
    private static readonly TimeSpan s_probation = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan s_failureRetention = TimeSpan.FromHours(1);

    private readonly Dictionary<MemberId, (int Count, TimeSpan At)> _failures = [];
    private (MemberId Id, int Priority, TimeSpan Since, TimeSpan LastSeen) _leader;

    public int CountFailures(MemberId member, TimeSpan now) =>
        _failures.TryGetValue(member, out var failures) && now - failures.At < s_failureRetention ? failures.Count : 0;

    public void RecordFailure(MemberId member, TimeSpan now) =>
        _failures[member] = (Math.Min(CountFailures(member, now) + 1, MaxFailures), now);

    /// <summary>
    /// Records the current leader. If the previous leader held the role for less than the probation time, and the new one has a lower
    /// priority, that counts as a failure of the previous leader.
    /// </summary>
    public void RecordLeader(MemberId leader, int priority, TimeSpan now)
    {
        if (leader == _leader.Id)
        {
            (_leader.Priority, _leader.LastSeen) = (priority, now);
            return;
        }

        if (_leader.LastSeen - _leader.Since >= s_probation) _failures.Remove(_leader.Id);
        else if (priority < _leader.Priority) RecordFailure(_leader.Id, now);
        _leader = (leader, priority, now, now);
    }
}

/// <summary>
/// A delayed copy of an increasing log index: <see cref="Value"/> is the index from one to two periods ago. It serves to detect lag,
/// because under load every member is always slightly behind the current index.
/// </summary>
internal sealed class TrailingIndex(TimeSpan period, long first)
{
    private long _next = first;
    private TimeSpan _nextAt;

    public long Value { get; private set; } = first;

    public void Follow(long index, TimeSpan now)
    {
        if (now >= _nextAt) (Value, _next, _nextAt) = (_next, index, now + period);
    }
}
