using ActorQuorum.Actors.Checks;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Actors.Storage;
using ActorQuorum.Core.Raft;
using ActorQuorum.Etcd;
using ActorQuorum.KeyValues;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <content>
/// Detects state corruption. The leader periodically asks all voters for a hash of their state at the same revision. A voter
/// that differs from the majority deletes its state and receives a snapshot from the leader.
/// </content>
internal sealed partial class NodeActor
{
    /// <summary>The request id reserved for consistency checks when they request a view of the state.</summary>
    private const long CheckViewId = long.MinValue;

    /// <summary>The check interval is divided by this factor while a CORRUPT alarm is active.</summary>
    private const int AlarmSpeedupFactor = 10;

    private const int ChecksPerTermBits = 20;

    private StateCheck? _check;
    private TimeSpan _lastCheck;
    private bool _lastCheckFoundMismatch;
    private long _checks;
    private (MemberId From, DigestRequest Wanted)? _digestRequest;
    private long _answeredDigest;

    /// <summary>How often the leader compares the members' states. Null disables the check.</summary>
    public TimeSpan? CheckInterval { get; init; }

    /// <summary>Returns the version of the users and roles.</summary>
    public Func<long> AuthVersion { get; init; } = () => 0;

    /// <summary>Replaces this node's damaged state. Called from within the actor.</summary>
    public Action? Repair { get; init; }

    private void RestartChecks()
    {
        _check = null;
        _lastCheck = context.Now;
        _lastCheckFoundMismatch = false;
        _alarmChanges.Clear();
    }

    private void CheckStates()
    {
        if (!IsLeading || CheckInterval is not { } interval) return;
        if (_check is { } check)
        {
            if (!check.IsFinished(context.Now)) return;
            _check = null;
            CompleteCheck(check);
        }

        // Read the alarms each time instead of caching them, because a new leader may not have applied all alarm entries yet.
        var elapsed = context.Now - _lastCheck;
        if (elapsed < interval / AlarmSpeedupFactor) return;
        var isAlarmed = GetCorruptMembers().Any();
        if (elapsed < interval && !isAlarmed && !_lastCheckFoundMismatch) return;
        _lastCheck = context.Now;
        MemberId[] voters = [.. _membership.Members.Where(member => !member.IsLearner).Select(member => member.Id)];

        // A single voter always agrees with itself. Check it only to clear alarms left over from when there were more voters.
        if (voters.Length < 2 && !isAlarmed) return;
        var number = (view.Core.Term << ChecksPerTermBits) + ++_checks;
        var request = new DigestRequest(number, tally.AppliedIndex, tally.Revision, tally.CompactedRevision, AuthVersion());
        _check = new(request.Number, self, voters, context.Now, interval / 2);
        OnDigestRequest(self, request);
        foreach (var voter in voters)
            if (voter != self)
                peers.Send(voter, request);
    }

    private void OnDigestRequest(MemberId from, DigestRequest request)
    {
        // A former leader must not interrupt this leader's check.
        if (IsLeading && from != self) return;
        _digestRequest = (from, request);
        context.Storage.Tell(new ViewRequest(request.Index, [CheckViewId]));
    }

    private void HashView(IStateView state)
    {
        if (_digestRequest is not { } pendingDigest) return;
        var (from, request) = pendingDigest;
        _digestRequest = null;

        // Below the compacted revision, members can differ in which versions they still hold.
        var isReadable = request.Revision >= request.Compacted;
        if (isReadable && state is KeyValueView keys && keys.Revision >= request.Revision && keys.Compacted == request.Compacted
            && keys.Auth.Version == request.AuthVersion && view.Core.CanVote)
            context.Snapshots.Tell(new HashState(keys, request, from));
        else
            OnStateHashed(new(from, request.Number, null));
    }

    private void OnStateHashed(StateHashed hashed)
    {
        _answeredDigest = hashed.Number;
        if (hashed.Requester == self) OnDigestReply(self, new(hashed.Number, hashed.Hash));
        else peers.Send(hashed.Requester, new DigestReply(hashed.Number, hashed.Hash));
    }

    private void OnDigestReply(MemberId from, DigestReply reply)
    {
        if (_check is { } check && check.Number == reply.Number) check.Add(from, reply.Hash, context.Now);
    }

    private void CompleteCheck(StateCheck check)
    {
        var verdict = check.Evaluate(_membership);
        _lastCheck = context.Now;
        _lastCheckFoundMismatch = verdict.IsUndecided || !verdict.Damaged.IsEmpty;
        if (!verdict.Agreeing.IsEmpty)
        {
            // This also clears the alarms of removed members.
            foreach (var member in GetCorruptMembers())
                if (verdict.Agreeing.Contains(member) || !_membership.IsVoter(member))
                    ChangeCorruptAlarm(member, isActive: false);
        }

        if (verdict.IsDisputed)
        {
            AlarmLog?.Disputed();
            ChangeCorruptAlarm(MemberId.None, isActive: true);
        }

        foreach (var member in verdict.Damaged)
        {
            AlarmLog?.Damaged(member);
            ChangeCorruptAlarm(member, isActive: true);
        }

        if (verdict.Damaged.Contains(self))
        {
            // A damaged leader hands over leadership so as not to spread its state. It first waits for its own CORRUPT alarm to be
            // raised, because the alarm makes the next leader repeat the check sooner.
            if (GetCorruptMembers().Contains(self)) context.Election.Tell(new HandOver(verdict.Agreeing[0]));
            return;
        }

        // To Raft, a repair is equivalent to losing a disk. Repair one member at a time, and only if every voter reported a hash.
        if (verdict is { IsComplete: true, Damaged: [var damaged, ..] }) context.Election.Tell(new RepairMember(damaged, check.Number));
    }

    private void ChangeCorruptAlarm(MemberId member, bool isActive)
    {
        if (GetCorruptMembers().Contains(member) != isActive) _alarmChanges.Enqueue((isActive, AlarmType.Corrupt, member));
    }

    /// <summary>Returns the members that have a CORRUPT alarm.</summary>
    /// <remarks>The result includes <see cref="MemberId.None"/> if the members' states differ and no majority agrees.</remarks>
    private IEnumerable<MemberId> GetCorruptMembers() =>
        Alarms?.Invoke().Raised.Where(alarm => alarm.Type == AlarmType.Corrupt).Select(alarm => new MemberId(alarm.MemberId)) ?? [];

    private void OnDigestMismatch(MemberId from, DigestMismatch mismatch)
    {
        if (from != view.Core.Leader || mismatch.Number != _answeredDigest) return;
        _answeredDigest = 0;
        AlarmLog?.Repairing(self);
        Repair?.Invoke();
    }
}
