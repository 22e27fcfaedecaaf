using ActorQuorum.Actors.Logs;
using ActorQuorum.Actors.Requests;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Files;
using ActorQuorum.KeyValues;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <content>
/// Raises and clears alarms automatically. A member that is low on space reports this once a second, and the leader refuses puts
/// while the reports keep arriving. A stopped member's alarm therefore clears quickly, and a healthy cluster sends no reports.
/// </content>
internal sealed partial class NodeActor
{
    private static readonly TimeSpan s_reportPeriod = TimeSpan.FromSeconds(1);

    /// <summary>How long a shortage report stays valid. This spans several report periods, because messages can be lost.</summary>
    private static readonly TimeSpan s_reportLifetime = TimeSpan.FromSeconds(5);

    private readonly LeaderCommand _alarm = new(long.MinValue + 1);
    private readonly SortedDictionary<MemberId, TimeSpan> _shortages = [];
    private readonly Queue<(bool IsActive, AlarmType Type, MemberId Member)> _alarmChanges = new();
    private TimeSpan _nextReport;
    private TimeSpan _leaderSince;
    private bool _wasMemoryLow;

    /// <summary>Returns the active alarms. Null if the state machine does not support alarms.</summary>
    public Func<AlarmSet>? Alarms { get; init; }

    public AlarmLog? AlarmLog { get; init; }

    private void RestartLeaderCommands(CoreStatus before, CoreStatus now)
    {
        if (now.Role != Role.Leader || (before.Role == Role.Leader && before.Term == now.Term)) return;
        _compaction.Restart(now.LastIndex);
        _alarm.Restart(now.LastIndex);
        _leaseTimes.Restart(now.LastIndex);
        _areLeasesStarted = false;
        _shortages.Clear();
        _leaderSince = context.Now;
        RestartChecks();
    }

    private void OnDiskCondition(DiskSpace space)
    {
        view.DiskSpace = space;
        if (space != DiskSpace.Enough) ReportShortage();
        else _shortages.Remove(self);
        UpdateAlarms();
    }

    private void WatchSpace()
    {
        if (context.Now < _nextReport) return;
        _nextReport = context.Now + s_reportPeriod;

        // Ignore a brief memory shortage, because a compaction may resolve it.
        var isMemoryLow = IsMemoryLow && !IsFreeingMemory;
        if (view.DiskSpace != DiskSpace.Enough || (isMemoryLow && _wasMemoryLow)) ReportShortage();
        else _shortages.Remove(self);
        _wasMemoryLow = isMemoryLow;
        UpdateAlarms();
    }

    private void ReportShortage()
    {
        if (IsLeading) OnShortage(self);
        else if (!view.Core.Leader.IsNone) peers.Send(view.Core.Leader, SpaceShortage.Instance);
    }

    private void OnShortage(MemberId member)
    {
        if (IsLeading) _shortages[member] = context.Now;
    }

    /// <summary>Proposes the next change needed to bring the stored alarms in line with the members' reports.</summary>
    private void UpdateAlarms()
    {
        if (!IsLeading || Alarms is null) return;
        foreach (var (member, reportedAt) in _shortages.ToList())
            if (context.Now - reportedAt > s_reportLifetime)
                _shortages.Remove(member);
        if (!_alarm.IsReady(tally.AppliedIndex)) return;
        if (_alarmChanges.TryDequeue(out var change))
        {
            ProposeAlarm(change.IsActive, change.Type, change.Member);
            return;
        }

        var known = Alarms().Raised
            .Where(alarm => alarm.Type == AlarmType.Nospace)
            .Select(alarm => new MemberId(alarm.MemberId))
            .ToHashSet();
        foreach (var member in _shortages.Keys.Where(member => !known.Contains(member)))
        {
            AlarmLog?.Raised(member);
            ProposeAlarm(isActive: true, AlarmType.Nospace, member);
            return;
        }

        // A new leader gives the other members time to report before it clears their alarms.
        var hasHeardOthers = context.Now - _leaderSince > s_reportLifetime;
        foreach (var member in known.Where(member => !_shortages.ContainsKey(member) && (hasHeardOthers || member == self)))
        {
            AlarmLog?.Cleared(member);
            ProposeAlarm(isActive: false, AlarmType.Nospace, member);
            return;
        }
    }

    private void ProposeAlarm(bool isActive, AlarmType type, MemberId member)
    {
        var action = isActive ? AlarmRequest.Types.AlarmAction.Activate : AlarmRequest.Types.AlarmAction.Deactivate;
        var request = new AlarmRequest { Action = action, MemberID = member.Value, Alarm = type };
        context.Election.Tell(_alarm.Send(Command.Encode(CommandKind.ClusterAlarm, request, Caller.Process), view.Core.Term));
    }
}
