using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.NodeState;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election.Priorities;

/// <summary>
/// Decides when the leader hands over to a member with a higher priority (dissertation §3.10; docs/internals/protocols.md, "Priorities").
/// Each member states only its own priority, and the leadership moves only upwards, so different configuration files cause no circle.
/// </summary>
internal sealed class PriorityHandOver(NodeSetup node, RaftCore core)
{
    /// <summary>How long a member must be ready without a break, in election timeouts. Each failure doubles this time.</summary>
    private const int ReadyTimeouts = 10;

    /// <summary>A leader with priority 0 waits only this many heartbeats, so that it hears from all followers before it chooses.</summary>
    private const int ReadyHeartbeats = 2;

    /// <summary>The time for a hand-over, in election timeouts: one for the transfer, and two for the election.</summary>
    private const int AttemptTimeouts = 3;

    private readonly ElectionOptions _options = node.Options.Election;
    private readonly HandOverBackoff _backoff = new();
    private SuccessorWatch? _watch;
    private (MemberId Successor, TimeSpan Deadline)? _attempt;
    private long _handedOverInTerm;

    public void OnRoleChange(RoleChange change)
    {
        if (change.Cause == RoleCause.HandedOver) _handedOverInTerm = change.Term;
    }

    public void OnConnectionLost(MemberId member) => _watch?.RecordAbsence(member);

    public void OnLeaderHeard(Heartbeat heartbeat, TimeSpan now)
    {
        _backoff.RecordLeader(heartbeat.From, heartbeat.Priority, now);
        if (heartbeat.From == _attempt?.Successor) _attempt = null;
    }

    /// <summary>Returns the hand-over to start now, or null.</summary>
    public HandOver? Tick(TimeSpan now)
    {
        if (_attempt is var (failed, deadline) && now >= deadline) GiveUp(failed, now);
        if (core.Role != Role.Leader) return null;
        _backoff.RecordLeader(core.Self, _options.Priority, now);
        if (_watch is null || _watch.Term != core.Term) _watch = new(node, core, now);
        _watch.Update(now);

        // A hand-over would leave the caller of a membership change without an answer.
        var isChangingMembers = core.Membership.IsJoint || core.MembershipIndex > core.CommitIndex;
        if (_attempt is not null || isChangingMembers || Choose(_watch, now) is not { } successor) return null;
        node.ElectionLogger.LogInformation(
            "{Node} is handing over to {Successor}, which has a higher election.priority ({Higher} instead of {Priority})",
            node.Name, node.NameOf(successor.Id), successor.Priority, _options.Priority);
        _attempt = (successor.Id, now + _options.Timeout * AttemptTimeouts);
        return new(successor.Id);
    }

    /// <summary>
    /// Waits for the best member that is ready, so that the leadership moves only once. A member that has failed before does not make
    /// the others wait.
    /// </summary>
    private Progress? Choose(SuccessorWatch watch, TimeSpan now)
    {
        (Progress? Follower, bool IsDue) best = default;
        foreach (var follower in core.Followers)
        {
            if (watch.GetReadySince(follower.Id) is not { } since) continue;
            var failures = _backoff.CountFailures(follower.Id, now);
            var isDue = now - since >= GetWait(failures) && !IsHeld(watch, follower.Id, now);
            if (!isDue && failures > 0) continue;
            if (best.Follower is null || (follower.Priority, isDue).CompareTo((best.Follower.Priority, best.IsDue)) > 0)
                best = (follower, isDue);
        }

        return best.IsDue ? best.Follower : null;
    }

    private TimeSpan GetWait(int failures) =>
        _options.Priority == 0 && failures == 0 ? _options.Heartbeat * ReadyHeartbeats : _options.Timeout * (ReadyTimeouts << failures);

    /// <summary>
    /// Whether this leader keeps a role that was handed to it, because an operator may have chosen it. A member that was absent in the
    /// meantime need not wait: the hand-over probably prepared its restart.
    /// </summary>
    private bool IsHeld(SuccessorWatch watch, MemberId member, TimeSpan now) =>
        _options.Priority > 0 && _handedOverInTerm == watch.Term && now - watch.Start < NodeFitness.HandOverHold
        && !watch.WasAbsent(member);

    private void GiveUp(MemberId successor, TimeSpan now)
    {
        _attempt = null;
        _backoff.RecordFailure(successor, now);
        _watch?.Reset(successor);
        node.ElectionLogger.LogWarning(
            "{Successor} did not take over from {Node}. It must be healthy for {Seconds:0.#} s before the next attempt. "
            + "Check its disk and network, or lower its election.priority",
            node.NameOf(successor), node.Name, GetWait(_backoff.CountFailures(successor, now)).TotalSeconds);
    }
}
