using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Output;
using ActorQuorum.Replicas;

namespace ActorQuorum.Cli.Doctor;

/// <summary>Derives the problems of etcd servers from their status for <c>aq doctor</c>, because etcd does not diagnose itself.</summary>
internal static class EtcdMemberDiagnostics
{
    private const ulong MaxLagEntries = 5000;

    public static IEnumerable<NodeProblem> FindProblems(IReadOnlyList<ExaminedMember> responding)
    {
        var servers = responding.Where(member => !member.Status!.IsActorQuorum).ToList();
        return servers.Count == 0 ? [] : CompareVersions(responding).Concat(servers.SelectMany(Diagnose)).Distinct();
    }

    private static IEnumerable<NodeProblem> Diagnose(ExaminedMember member)
    {
        if (member.Lag > MaxLagEntries)
        {
            yield return new(
                ProblemKind.ApplyingBehind, $"{member.Name} is {member.Lag} entries behind.", "Check its log, disk and network.");
        }

        foreach (var alarm in member.Status!.Errors.Select(ReportedAlarm.Parse).OfType<ReportedAlarm>())
        {
            yield return new(
                alarm.Name == "NOSPACE" ? ProblemKind.NoSpace : ProblemKind.Corrupt, $"The alarm {alarm.Name} is active.",
                "See docs/operate/troubleshooting.md. If a client has activated it, run `etcdctl alarm disarm`.");
        }
    }

    private static IEnumerable<NodeProblem> CompareVersions(IReadOnlyList<ExaminedMember> members)
    {
        var versions = members.GroupBy(member => member.Version, member => member.Name)
            .Select(version => $"{version.Key} on {string.Join(", ", version)}").ToList();
        if (versions.Count > 1)
            yield return new(ProblemKind.UpgradeUnfinished, $"The versions differ: {string.Join("; ", versions)}.", "Finish the upgrade.");
    }
}
