using ActorQuorum.Etcd;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// A background task that reports a problem to the operator while a CORRUPT alarm makes the whole cluster reject requests, either because
/// no majority agrees on the data or because a client activated the alarm. The corruption of a single member is reported by that member's
/// <see cref="StateRepair"/>.
/// </summary>
internal sealed class CorruptionProblem(BackgroundTaskContext context, ProblemRegistry problems) : IBackgroundTask
{
    private static readonly NodeProblem s_activatedByClient = new(
        ProblemKind.Corrupt, "A client has activated the CORRUPT alarm, so reads and writes are rejected.",
        "Find out why the alarm was activated, and then run `etcdctl alarm disarm`.");

    private static readonly NodeProblem s_noMajority = new(
        ProblemKind.Corrupt, "The CORRUPT alarm is active: the members have different data, and no majority agrees. Requests are rejected.",
        "Save a backup from each member, and restore the best one (docs/operate/corruption.md).");

    public void Tick()
    {
        var alarms = context.State.View.Alarms;

        // Member ID 0 stands for the whole cluster. Raised holds the leader's alarms, and Activated holds those of clients.
        if (alarms.Raised.Contains(new(AlarmType.Corrupt, 0))) problems.Set(s_noMajority);
        else if (!alarms.IsEmpty && alarms.Activated.Any(alarm => alarm.Type == AlarmType.Corrupt)) problems.Set(s_activatedByClient);
        else problems.Clear(ProblemKind.Corrupt);
    }
}
