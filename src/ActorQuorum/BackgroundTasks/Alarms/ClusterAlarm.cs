using ActorQuorum.Commands;
using ActorQuorum.Etcd;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// Lets a background task on the leader read, activate and deactivate the replicated alarms of one type (NOSPACE or CORRUPT, as in etcd).
/// Only one change is in flight at a time.
/// </summary>
internal sealed class ClusterAlarm(BackgroundTaskContext context, AlarmType type)
{
    private readonly SingleFlightProposer _proposer = new(context);

    /// <summary>Whether <see cref="Change"/> may be called now.</summary>
    public bool IsReady => _proposer.IsReady;

    /// <summary>The members that have the alarm. <see cref="MemberId.None"/> stands for the whole cluster.</summary>
    public IEnumerable<MemberId> Members =>
        context.State.View.Alarms.Raised.Where(alarm => alarm.Type == type).Select(alarm => new MemberId(alarm.MemberId));

    public void Change(MemberId member, bool isActive)
    {
        var action = isActive ? AlarmRequest.Types.AlarmAction.Activate : AlarmRequest.Types.AlarmAction.Deactivate;
        var request = new AlarmRequest { Action = action, MemberID = member.Value, Alarm = type };
        _proposer.Send(Command.Encode(CommandKind.ClusterAlarm, request, Caller.Process));
    }
}
