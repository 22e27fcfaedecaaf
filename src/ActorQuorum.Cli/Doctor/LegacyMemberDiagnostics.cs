using ActorQuorum.BackgroundTasks.Alarms;
using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;
using ActorQuorum.Replicas;
using ActorQuorum.Tls;

namespace ActorQuorum.Cli.Doctor;

/// <summary>
/// Diagnoses problems for <c>aq doctor</c> on behalf of members that do not diagnose their own: etcd servers, and ActorQuorum releases
/// before 0.12.0. The problems are derived from the measurements in each member's status.
/// </summary>
internal static class LegacyMemberDiagnostics
{
    private const ulong MaxLagEntries = 5000;

    public static IEnumerable<NodeProblem> FindProblems(IReadOnlyList<ExaminedMember> responding, DateTimeOffset now)
    {
        // The presence of the SpareVoters field identifies a member that reports its own problems.
        var older = responding.Where(member => !member.Status!.HasSpareVoters).ToList();
        if (older.Count == 0) return [];
        IEnumerable<NodeProblem?> found =
            [CompareVersions(responding), CompareClocks(responding), .. older.SelectMany(member => Diagnose(member, member.Status!, now))];
        return found.OfType<NodeProblem>().Distinct();
    }

    public static NodeProblem? CheckExpiry(string what, ExpirySchedule expiry, DateTimeOffset now) => expiry.IsNear(now)
        ? new(
            ProblemKind.CertificateExpiring, $"{what} {(expiry.Time < now ? "expired" : "expires")} on {MemberFacts.ToDay(expiry.Time)}.",
            "Replace the file (docs/operate/certificates.md).")
        : null;

    private static IEnumerable<NodeProblem?> Diagnose(ExaminedMember member, StatusResponse status, DateTimeOffset now)
    {
        var name = member.Name;
        if (member.Lag > MaxLagEntries)
            yield return new(ProblemKind.ApplyingBehind, $"{name} is {member.Lag} entries behind.", "Check its log, disk and network.");
        foreach (var alarm in status.Errors.Select(ReportedAlarm.Parse).OfType<ReportedAlarm>())
        {
            yield return new(
                alarm.Name == "NOSPACE" ? ProblemKind.NoSpace : ProblemKind.Corrupt, $"The alarm {alarm.Name} is active.",
                "See docs/operate/troubleshooting.md. If a client has activated it, run `etcdctl alarm disarm`.");
        }

        if (status.Examination is not { } measured) yield break;
        if (measured.Disconnected.Count > 0)
        {
            yield return new(
                ProblemKind.MemberUnreachable, $"{name} has no connection to {string.Join(", ", measured.Disconnected)}.",
                "If they are running, check the network and the certificates.");
        }

        yield return MachineProblems.CheckFlushes(name, measured.Flushes, measured.FlushMedianMs, measured.FlushP99Ms);
        if (measured.HasDiskFreeBytes) yield return MachineProblems.CheckFreeSpace(name, measured.DiskFreeBytes);
        if (measured.HasMaxOpenFiles) yield return MachineProblems.CheckDescriptors(name, measured.MaxOpenFiles);
        foreach (var certificate in measured.Certificates)
        {
            var what = $"The certificate in {certificate.Setting} of {name}";
            yield return certificate.ExpiresMs == 0
                ? new(ProblemKind.TlsFilesUnusable, $"{what} cannot be read.", "Repair the file before the member stops.")
                : CheckExpiry(what, ExpirySchedule.At(DateTimeOffset.FromUnixTimeMilliseconds(certificate.ExpiresMs)), now);
        }
    }

    private static NodeProblem? CompareVersions(IReadOnlyList<ExaminedMember> members)
    {
        const string Remedy = "Finish the upgrade (docs/operate/upgrade.md).";
        var versions = members.GroupBy(member => member.Version, member => member.Name)
            .Select(version => $"{version.Key} on {string.Join(", ", version)}").ToList();
        if (versions.Count > 1) return new(ProblemKind.UpgradeUnfinished, $"The versions differ: {string.Join("; ", versions)}.", Remedy);
        var level = members.Max(member => member.Status!.FeatureLevel);
        return members.All(member => member.Status!.SupportedFeatureLevel > level)
            ? new(ProblemKind.UpgradeUnfinished, $"The cluster is still at feature level {level}.", Remedy)
            : null;
    }

    /// <summary>
    /// Reports a clock difference only if it still exceeds the limit after subtracting the measurement error of both clocks.
    /// </summary>
    private static NodeProblem? CompareClocks(IReadOnlyList<ExaminedMember> members)
    {
        var measured = members.Where(member => member.Examination is not null).ToList();
        if (measured.MaxBy(member => member.ClockOffset - member.ClockError) is not { } ahead) return null;
        var behind = measured.MinBy(member => member.ClockOffset + member.ClockError)!;
        var difference = ahead.ClockOffset - ahead.ClockError - behind.ClockOffset - behind.ClockError;
        if (difference <= ClockAndVersionMonitor.MaxClockDifference) return null;
        var description = $"The clock of {ahead.Name} is at least {(long)difference.TotalSeconds} s ahead of the clock of {behind.Name}.";
        return new(ProblemKind.ClocksDiffer, description, ClockAndVersionMonitor.ClockRemedy);
    }
}
