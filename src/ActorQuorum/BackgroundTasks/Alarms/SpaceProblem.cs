using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// Maintains the <see cref="ProblemKind.NoSpace"/> problem, which tells the operator why the cluster rejects puts. Each member reports its
/// own shortage, and the leader also reports causes that no running member reports, such as an alarm that a client activated.
/// </summary>
internal static class SpaceProblem
{
    /// <summary>Sets or clears the problem.</summary>
    /// <param name="context">The node.</param>
    /// <param name="ownShortage">The kind of space that this member lacks, or null.</param>
    /// <param name="fullMember">A member whose disk limit is reached, although it has reported no shortage.</param>
    public static void Update(BackgroundTaskContext context, Shortage? ownShortage, MemberId? fullMember)
    {
        var problem = ownShortage is { } shortage ? Describe(shortage, context.Replica.Name)
            : context.IsLeading ? FindAtLeader(context, fullMember)
            : null;
        if (ownShortage is not null && !HasSpaceForDeletes(context.Replica.View))
            problem = problem! with { Remedy = "Remove other files from that disk, or enlarge it. Start any member that is down." };
        if (problem is null) context.Replica.View.Problems.Clear(ProblemKind.NoSpace);
        else context.Replica.View.Problems.Set(problem);
    }

    private static bool HasSpaceForDeletes(ReplicaView view) =>
        view.DiskSpace != DiskSpace.VeryLow && view.Problems.Find(ProblemKind.CannotCatchUp) is null;

    private static NodeProblem Describe(Shortage shortage, string member) => shortage switch
    {
        Shortage.MemoryQuota => Create($"the store on {member} has reached storage.quota", "Delete keys, or raise storage.quota."),
        Shortage.DiskQuota =>
            Create($"the store on {member} has reached storage.disk-quota", "Delete keys, or raise storage.disk-quota."),
        _ => Create($"the disk of {member} is nearly full", "Remove other files from that disk, enlarge it, or delete keys and compact."),
    };

    private static NodeProblem? FindAtLeader(BackgroundTaskContext context, MemberId? fullMember)
    {
        var view = context.State.View;
        if (view.Alarms.Activated.Any(alarm => alarm.Type == AlarmType.Nospace))
            return Create("a client has activated the NOSPACE alarm",
                "Find out why the alarm was activated, and then run `etcdctl alarm disarm`.");
        if (view.Keys.Live >= SpaceAlarms.MaxKeys) return Create($"the store has {SpaceAlarms.MaxKeys} keys", "Delete keys.");
        if (fullMember is not { } member)
        {
            // If another member reports its own shortage, the leader has nothing to add.
            var isExplained = context.Replica.View.Problems.Published.Any(
                problem => problem.Member != context.Replica.Self && problem.Is(ProblemKind.NoSpace));
            return view.Alarms.HasNoSpace && !isExplained
                ? Create("the NOSPACE alarm has not been cleared yet", "Wait a few seconds.")
                : null;
        }

        return Create(
            $"the store has used all the space available to it on the disk of {context.Replica.NameOf(member)}",
            "Delete keys and compact, or enlarge that disk. If that member is permanently lost, remove it.");
    }

    private static NodeProblem Create(string cause, string remedy) =>
        new(ProblemKind.NoSpace, $"The cluster rejects puts, because {cause}.", remedy);
}
