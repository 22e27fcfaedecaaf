using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// Maintains the <see cref="ProblemKind.NoSpace"/> problem, which tells the operator why the cluster rejects puts. Each member reports its
/// own shortage, and the leader also reports causes that no running member reports, such as an alarm that a client activated.
/// </summary>
internal sealed class SpaceProblem(BackgroundTaskContext context, ProblemRegistry problems)
{
    /// <summary>Sets or clears the problem.</summary>
    /// <param name="ownShortage">The kind of space that this member lacks, or null.</param>
    /// <param name="fullMember">A member whose disk limit is reached, although it has reported no shortage.</param>
    public void Update(Shortage? ownShortage, MemberId? fullMember)
    {
        var problem = ownShortage is { } shortage ? Describe(shortage, context.Name)
            : context.IsLeading ? FindAtLeader(fullMember)
            : null;
        if (ownShortage is not null && !HasSpaceForDeletes(context.Replica))
            problem = problem! with { Remedy = "Remove other files from that disk, or enlarge it. Start any member that is down." };
        problems.SetOrClear(ProblemKind.NoSpace, problem);
    }

    private static bool HasSpaceForDeletes(ReplicaView view) =>
        view.DiskSpace != DiskSpace.VeryLow && !view.CannotCatchUp;

    private static NodeProblem Describe(Shortage shortage, string member) => shortage switch
    {
        Shortage.MemoryQuota => Create($"the store on {member} has reached storage.quota", "Delete keys, or raise storage.quota."),
        Shortage.DiskQuota =>
            Create($"the store on {member} has reached storage.disk-quota", "Delete keys, or raise storage.disk-quota."),
        _ => Create($"the disk of {member} is nearly full", "Remove other files from that disk, enlarge it, or delete keys and compact."),
    };

    private NodeProblem? FindAtLeader(MemberId? fullMember)
    {
        var state = context.State.View;
        if (state.Alarms.Activated.Any(alarm => alarm.Type == AlarmType.Nospace))
            return Create("a client has activated the NOSPACE alarm",
                "Find out why the alarm was activated, and then run `etcdctl alarm disarm`.");
        if (state.Keys.Live >= SpaceAlarms.MaxKeys) return Create($"the store has {SpaceAlarms.MaxKeys} keys", "Delete keys.");
        if (fullMember is not { } member)
        {
            // If another member reports its own shortage, the leader has nothing to add.
            var isExplained = problems.Published.Any(
                problem => problem.Member != context.Self && problem.Is(ProblemKind.NoSpace));
            return state.Alarms.HasNoSpace && !isExplained
                ? Create("the NOSPACE alarm has not been cleared yet", "Wait a few seconds.")
                : null;
        }

        return Create(
            $"the store has used all the space available to it on the disk of {context.NameOf(member)}",
            "Delete keys and compact, or enlarge that disk. If that member is permanently lost, remove it.");
    }

    private static NodeProblem Create(string cause, string remedy) =>
        new(ProblemKind.NoSpace, $"The cluster rejects puts, because {cause}.", remedy);
}
