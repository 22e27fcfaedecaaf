using System.Collections.Immutable;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Views;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// Asks the MaintenanceActor to hash this node's state for the leader's corruption check. The peer messages call the hash a digest.
/// </summary>
internal sealed record HashState(KeyValueView View, DigestRequest Request, MemberId Requester);

/// <summary>This node's state was hashed. The hash is null if the requested revision is not available.</summary>
internal sealed record StateHashed(MemberId Requester, long Number, ulong? Hash) : BackgroundTaskEvent;

/// <summary>Asks the ElectionActor to make a corrupt member replace its state, provided that all voters are reachable.</summary>
internal sealed record RepairMember(MemberId Member, long CheckNumber);

/// <summary>The background task that detects diverged state, like etcd's periodic corruption check.</summary>
/// <remarks>
/// <list type="number">
/// <item>The leader periodically asks all voters to hash their state at the same revision.</item>
/// <item>It compares the hashes (<see cref="CorruptionCheck"/>), and raises the CORRUPT alarm for each voter that differs from the
/// majority, or for the whole cluster if no majority can agree.</item>
/// <item>A voter with an alarm stops serving clients, and replaces its state with a snapshot from the leader
/// (<see cref="StateRepair"/>).</item>
/// <item>While an alarm is active, checks run more often, and clear the alarms of voters that agree again.</item>
/// </list>
/// </remarks>
internal sealed class CorruptionChecker(
    BackgroundTaskContext context, NodeOptions options, ImmutableArray<string> processorNames, CheckTimes checkTimes, IPeers peers,
    ILogger logger, StateRepair repair) : IBackgroundTask
{
    /// <summary>The check interval is divided by this factor while a CORRUPT alarm is active.</summary>
    private const int AlarmSpeedupFactor = 10;

    /// <summary>
    /// A check's number is the Raft term shifted left by this many bits, plus a counter, so that it is unique across leaders.
    /// </summary>
    private const int ChecksPerTermBits = 20;

    private readonly ClusterAlarm _alarm = new(context, AlarmType.Corrupt);
    private readonly Queue<(MemberId Member, bool IsActive)> _alarmChanges = new();
    private CorruptionCheck? _check;
    private TimeSpan _lastCheck;
    private bool _lastCheckFoundMismatch;
    private long _checkCount;
    private DigestRequest? _latestRequest;
    private long _lastHashedCheckNumber;
    private bool _hasOwnAlarm;

    /// <summary>
    /// Whether this node started with an empty log or was repaired, and has not been hashed since. An alarm that names the node then refers
    /// to its former state.
    /// </summary>
    private bool _isStateNew = context.Replica.RecoveredIndex == 0;

    /// <summary>When a new leader runs its first check if it has inherited an active alarm. Null once it has begun a check.</summary>
    private TimeSpan? _firstCheckAt;

    private bool _hasCheckedUpgrade;

    /// <summary>
    /// Whether the one extra check after an upgrade to <see cref="FeatureLevel.Outcomes"/> is due. Before that level, every member ran
    /// processors (user-defined command handlers) itself, so members with different handlers may have stored different values. The check is
    /// needed only if this node's log held such commands at startup (<c>LastProcessIndex</c>).
    /// </summary>
    private bool IsUpgradeUnchecked => !_hasCheckedUpgrade && !processorNames.IsEmpty && context.IsCaughtUp
        && context.State.View.Level >= FeatureLevel.Outcomes && context.Replica.LastProcessIndex > 0;

    public void Tick()
    {
        TrackOwnAlarm();
        if (!context.IsLeading || options.Log.CheckInterval is not { } interval) return;
        if (_alarm.IsReady && _alarmChanges.TryDequeue(out var change)) _alarm.Change(change.Member, change.IsActive);
        if (_check is { } check)
        {
            if (!check.IsFinished(context.Now)) return;
            _check = null;
            Complete(check);
        }

        // Begin a check when the interval is over, after an upgrade, or early if the last check found a mismatch or an alarm is active. The
        // alarms are read on every tick, because a new leader may apply alarm entries after its election.
        var elapsed = context.Now - _lastCheck;
        var isRecheckDue = elapsed >= interval / AlarmSpeedupFactor || (context.Now >= _firstCheckAt && !context.State.View.Alarms.IsEmpty);
        if (elapsed >= interval || IsUpgradeUnchecked || (isRecheckDue && (_lastCheckFoundMismatch || _alarm.Members.Any())))
            Begin(interval);
    }

    public void Handle(object message)
    {
        switch (message)
        {
            case Elected:
                (_check, _lastCheck, _lastCheckFoundMismatch) = (null, context.Now - GetAgeAtElection(), false);
                _alarmChanges.Clear();
                _firstCheckAt = context.Now + options.Election.Timeout;
                break;

            // A leader ignores requests for its hash. They can come only from a former leader, and would replace the hashing for this
            // leader's own check.
            case FromPeer(var from, DigestRequest request) when !context.IsLeading: Hash(from, request); break;
            case FromPeer(var from, DigestReply reply): OnReply(from, reply); break;
            case FromPeer(var from, DigestMismatch(var number)) when from == context.Core.Leader && number == _lastHashedCheckNumber:
                _lastHashedCheckNumber = 0;
                _isStateNew = true;
                repair.Repair();
                break;
            case StateHashed hashed: OnHashed(hashed); break;
        }
    }

    /// <summary>
    /// Notifies the repair logic when this node's alarm changes. An alarm stays active until the next check, but a member that has since
    /// been repaired ignores it.
    /// </summary>
    private void TrackOwnAlarm()
    {
        var hasAlarm = context.State.View.Alarms.Raised.Contains(new(AlarmType.Corrupt, context.Self.Value));
        if (hasAlarm == _hasOwnAlarm) return;
        _hasOwnAlarm = hasAlarm;
        repair.SetHashMismatch(hasAlarm && !_isStateNew);
    }

    /// <summary>
    /// Returns the age of the last check in which this node took part. A new leader continues that interval instead of starting a new one,
    /// so that frequent elections do not postpone checks forever. The age is capped so that the first check comes at least one election
    /// timeout later, when the members have connected.
    /// </summary>
    private TimeSpan GetAgeAtElection()
    {
        var age = checkTimes.GetStateAge(context.Clock.GetUtcNow());
        var interval = options.Log.CheckInterval ?? TimeSpan.Zero;
        return TimeSpan.Clamp(interval - options.Election.Timeout, TimeSpan.Zero, age);
    }

    private void Begin(TimeSpan interval)
    {
        _lastCheck = context.Now;
        _firstCheckAt = null;
        _hasCheckedUpgrade = context.State.View.Level >= FeatureLevel.Outcomes;
        MemberId[] voters = [.. context.Membership.Members.Where(member => !member.IsLearner).Select(member => member.Id)];

        // A single voter always agrees with itself. Check it only to clear alarms left over from when there were more voters.
        if (voters.Length < 2 && !_alarm.Members.Any()) return;
        var (number, state) = ((context.Core.Term << ChecksPerTermBits) + ++_checkCount, context.State);
        var request = new DigestRequest(number, state.AppliedIndex, state.View.Revision, state.View.Compacted, state.View.Auth.Version)
        {
            DeduplicationCheckpointIndex = state.View.Writes.CheckpointIndex, JournalsCompacted = state.View.Watermark.Journals,
            Level = state.View.Level,
        };
        _check = new(number, context.Self, voters, context.Now, interval / 2);
        Hash(context.Self, request);
        foreach (var voter in voters)
            if (voter != context.Self)
                peers.Send(voter, request);
    }

    /// <summary>Hashes the state once it has reached the requested index, unless a newer request has arrived by then.</summary>
    private void Hash(MemberId from, DigestRequest request)
    {
        _latestRequest = request;
        context.WhenApplied(request.Index, () =>
        {
            if (_latestRequest != request) return;
            _latestRequest = null;

            // Hashes are comparable only if this node has reached the requested revision, and has the same feature level, compaction
            // revisions, authentication version and checkpoint of the deduplication tables as the leader. Otherwise reply without a hash.
            var view = context.State.View;
            if (request.Revision >= request.Compacted && view.Revision >= request.Revision && view.Compacted == request.Compacted
                && view.Watermark.Journals == request.JournalsCompacted && view.Level == request.Level
                && view.Auth.Version == request.AuthVersion && view.Writes.CheckpointIndex == request.DeduplicationCheckpointIndex
                && context.Replica.Core.CanVote)
                context.Tell(new HashState(view, request, from));
            else
                OnHashed(new(from, request.Number, null));
        });
    }

    private void OnHashed(StateHashed hashed)
    {
        _lastHashedCheckNumber = hashed.Number;
        if (hashed.Hash is not null)
        {
            _isStateNew = false;
            checkTimes.OnStateChecked(context.Clock.GetUtcNow());
        }

        if (hashed.Requester == context.Self) OnReply(context.Self, new(hashed.Number, hashed.Hash));
        else peers.Send(hashed.Requester, new DigestReply(hashed.Number, hashed.Hash));
    }

    private void OnReply(MemberId from, DigestReply reply)
    {
        if (_check is { } check && check.Number == reply.Number) check.Add(from, reply.Hash, context.Now);
    }

    private void Complete(CorruptionCheck check)
    {
        var result = check.Evaluate(context.Membership);
        _lastCheck = context.Now;
        _lastCheckFoundMismatch = result.IsUndecided || !result.Corrupt.IsEmpty;

        // This also clears the alarms of removed members.
        foreach (var member in _alarm.Members)
            if (!result.Agreeing.IsEmpty && (result.Agreeing.Contains(member) || !context.Membership.IsVoter(member)))
                _alarmChanges.Enqueue((member, false));
        if (result.IsDisputed)
        {
            logger.LogCritical(
                "Alarm CORRUPT: the keys of the members differ, and no majority agrees. The cluster rejects reads and puts. "
                + "Save a backup from each member, and restore the best one (docs/operate/corruption.md)");
            Raise(MemberId.None);
        }

        foreach (var member in result.Corrupt)
        {
            logger.LogError(
                "Alarm CORRUPT: the keys of {Member} differ from those of the majority. The member will repair its state from a snapshot. "
                + "Check its memory and disk",
                context.NameOf(member));
            Raise(member);
        }

        if (result.Corrupt.Contains(context.Self))
        {
            // The leader itself is corrupt. Marking it as diverged makes it transfer its leadership, so that it does not spread its state.
            // Do that only once its CORRUPT alarm is stored, because the alarm makes the next leader repeat the check soon.
            if (_alarm.Members.Contains(context.Self)) repair.SetHashMismatch(true);
            return;
        }

        // Repair one member at a time, and only when every voter has reported a hash. A member without a disk loses its log in a repair,
        // which is safe only while all the others are up.
        if (result is { IsComplete: true, Corrupt: [var corrupt, ..] }) context.Tell(new RepairMember(corrupt, check.Number));
    }

    private void Raise(MemberId member)
    {
        if (!_alarm.Members.Contains(member)) _alarmChanges.Enqueue((member, true));
    }
}
