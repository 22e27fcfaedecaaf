using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;
using ActorQuorum.Replicas;

namespace ActorQuorum.Cli.Doctor;

/// <summary>Judges what the members have answered. docs/reference/command-line.md lists the thresholds.</summary>
/// <param name="members">All members.</param>
/// <param name="now">This machine's time.</param>
/// <param name="ownCertificateEnd">When the certificate of the command expires, if it has one.</param>
internal sealed class ClusterChecks(IReadOnlyList<ExaminedMember> members, DateTimeOffset now, DateTime? ownCertificateEnd)
{
    private const ulong MaxLagEntries = 5000;

    private static readonly TimeSpan s_maxClockDifference = TimeSpan.FromSeconds(1);

    private readonly ExaminedMember[] _answering = [.. members.Where(member => member.Status is not null)];
    private readonly List<StatusProblem> _problems = [.. ProblemOutput.Merge(members.Select(each => each.Status).OfType<StatusResponse>())];

    public IReadOnlyList<Check> Run()
    {
        if (_answering.Length == 0) return [CheckMembers()];
        return
        [
            CheckMembers(), CheckLeader(), CheckEach("connections", CheckConnections), CheckVersions(), CheckClocks(),
            CheckEach("disk latency", ResourceChecks.CheckDiskLatency),
            CheckResource("disk room", ResourceChecks.CheckDiskRoom, ProblemKind.DiskNearlyFull, ProblemKind.StoreNearDiskQuota),
            CheckResource("descriptors", ResourceChecks.CheckDescriptors, ProblemKind.DescriptorsNearlyUsed),
            CheckResource("memory", ResourceChecks.CheckMemory, ProblemKind.MemoryNearlyFull, ProblemKind.StoreNearMemoryQuota),
            CheckCertificates(), CheckAlarms(), CheckLag(), CheckBackups(), CheckOtherProblems(),
        ];
    }

    private static void CheckConnections(Check check, ExaminedMember member, Examination examination)
    {
        check.Facts.Add($"{member.Name} {(examination.Disconnected.Count == 0 ? "all" : "not all")}");
        if (examination.Disconnected.Count > 0)
            check.Fail(
                $"{member.Name} has no connection to {string.Join(", ", examination.Disconnected)}.",
                $"If they are running, check the network and the certificates. The log of {member.Name} names the cause.");
    }

    private Check CheckMembers()
    {
        var check = new Check("members") { Facts = { $"{_answering.Length} of {members.Count} answer" } };
        foreach (var member in members.Where(member => member.Status is null))
        {
            if (member.Address is null)
                check.Unchecked.Add($"{member.Name} (no client address)");
            else if (EtcdErrors.IsStarting(member.Failure!))
                check.Fail($"{member.Name} does not serve yet: {member.Failure}", "Wait, and check again.");
            else
                check.Fail(
                    $"{member.Name} does not answer{(member.Name == member.Address ? "" : $" at {member.Address}")}: "
                    + $"{member.Failure!.TrimEnd('.')}.",
                    "Start it, or check its log, the network and the options of this command.");
        }

        if (_answering.DistinctBy(member => member.Status!.Header.ClusterId).Count() > 1)
            check.Fail("The endpoints belong to different clusters.", "Run `aq status` to see which, and correct --endpoints.");
        return check;
    }

    private Check CheckLeader()
    {
        var check = new Check("leader");
        var leader = Array.Find(_answering, member => member.Status!.Leader == member.Status.Header.MemberId);
        check.Facts.Add(leader is null ? "no answering member leads" : $"{leader.Name} in term {leader.Status!.RaftTerm}");
        var leaderless = _answering.Where(member => member.Status!.Leader == 0).ToList();
        if (leaderless.Count > 0)
            check.Fail(
                $"No leader is known to {string.Join(", ", leaderless.Select(member => member.Name))}.",
                "Check that a majority of the members is running and connected.");
        foreach (var member in _answering.Except(leaderless))
        {
            if (member.Readiness is { IsUnsupported: true })
                check.Unchecked.Add($"{member.Name} (no readiness check)");
            else if (member.Readiness?.Failure is { } failure
                && !member.Status!.Problems.Any(problem => failure.EndsWith(problem.Remedy, StringComparison.Ordinal)))
                check.Fail($"{member.Name} is not ready: {failure.TrimEnd('.')}.", "Check its log.");
        }

        return check;
    }

    private Check CheckVersions()
    {
        var check = new Check("versions");
        var versions = _answering.GroupBy(member => member.Version, member => member.Name).ToList();
        var level = _answering.Max(member => member.Status!.FeatureLevel);
        check.Facts.AddRange(versions.Select(version => version.Key));
        if (level > 0) check.Facts.Add($"feature level {level}");
        if (versions.Count > 1)
            check.Fail(
                $"The versions differ: {string.Join("; ", versions.Select(each => $"{each.Key} on {string.Join(", ", each)}"))}.",
                "Finish the upgrade (docs/operate/upgrade.md).");
        else if (_answering.Length == members.Count && _answering.All(member => member.Status!.SupportedFeatureLevel > level))
            check.Fail(
                $"The cluster is still at feature level {level}, although all members support a higher one.",
                "The level rises within seconds when all members are connected to the leader. If it does not, check the leader's log.");
        return check;
    }

    /// <summary>Reports only a difference that the round trips cannot explain.</summary>
    private Check CheckClocks()
    {
        var check = CheckEach("clocks", (check, member, _) => check.Facts.Add(FormattableString.Invariant(
            $"{member.Name} {member.ClockOffset.TotalMilliseconds:+0;-0;+0} ±{member.ClockError.TotalMilliseconds:0} ms")));
        var measured = _answering.Where(member => member.Examination is not null).ToList();
        if (measured.MaxBy(member => member.ClockOffset - member.ClockError) is not { } ahead) return check;
        var behind = measured.MinBy(member => member.ClockOffset + member.ClockError)!;
        var difference = ahead.ClockOffset - ahead.ClockError - behind.ClockOffset - behind.ClockError;
        if (difference > s_maxClockDifference)
            check.Fail(
                FormattableString.Invariant(
                    $"The clock of {ahead.Name} is at least {difference.TotalSeconds:0.0} s ahead of the clock of {behind.Name}."),
                "Synchronize the clocks, for example with NTP. Certificates and log times depend on them, but the data does not.");
        return check;
    }

    private Check CheckCertificates()
    {
        var check = CheckEach(
            "certificates", (check, member, examination) => ResourceChecks.CheckCertificates(check, member, examination, now));
        if (ownCertificateEnd is not { } end) return check;
        check.Facts.Add($"this client until {ResourceChecks.ToDay(end)}");
        ResourceChecks.CheckExpiry(check, "The certificate of this client", end, now);
        return check;
    }

    private Check CheckAlarms()
    {
        var check = new Check("alarms");
        var alarms = _answering.SelectMany(member => member.Status!.Errors).Select(ReportedAlarm.Parse).OfType<ReportedAlarm>()
            .Select(alarm => alarm.Name).Distinct().ToList();
        check.Facts.AddRange(alarms.DefaultIfEmpty("none"));

        // etcd and earlier releases do not report the cause.
        if (_problems.Exists(problem => problem.Kind == ProblemKind.NoSpace.ToName())) alarms.Remove("NOSPACE");
        foreach (var alarm in alarms)
            check.Fail(
                $"The alarm {alarm} is active.",
                (alarm == "NOSPACE" ? "Delete keys, free disk space, or raise the quota" : "Check the members' logs")
                + " (docs/operate/troubleshooting.md). If a client has activated it, run `etcdctl alarm disarm`.");
        return TakeProblems(check, ProblemKind.NoSpace, ProblemKind.JournalFull);
    }

    private Check CheckLag()
    {
        var check = new Check("lag");
        foreach (var member in _answering)
        {
            var lag = member.EarlierCommitIndex - Math.Min(member.EarlierCommitIndex, member.Status!.RaftAppliedIndex);
            check.Facts.Add($"{member.Name} {lag} entries");
            if (lag > MaxLagEntries)
                check.Fail($"{member.Name} is {lag} entries behind.", "If the number does not fall, check its log, disk and network.");
        }

        return TakeProblems(check, ProblemKind.CannotCatchUp, ProblemKind.FollowersBehind, ProblemKind.ApplyingBehind);
    }

    /// <summary>It is skipped if no member takes automatic backups.</summary>
    private Check CheckBackups()
    {
        var check = new Check("backups");
        foreach (var member in _answering.Where(member => member.Examination is { HasBackupAgeMs: true }))
            check.Facts.Add($"{member.Name} {member.Examination!.BackupAgeMs / TimeSpan.MillisecondsPerMinute} min ago");
        if (check.Facts.Count == 0) check.Facts.Add("no automatic backup");
        return TakeProblems(check, ProblemKind.BackupOverdue);
    }

    /// <summary>Runs last, and reports the problems that no other check has taken.</summary>
    private Check CheckOtherProblems()
    {
        var check = CheckEach("other problems", (_, _, _) => { });
        if (_problems.Count > 0 || _answering.Any(member => member.Examination is not null))
            check.Facts.AddRange(_problems.Select(problem => problem.Kind).Distinct().DefaultIfEmpty("none"));
        foreach (var problem in _problems) check.Fail(problem.Description, problem.Remedy);
        return check;
    }

    private Check CheckEach(string name, Action<Check, ExaminedMember, Examination> judge)
    {
        var check = new Check(name);
        foreach (var member in _answering)
        {
            if (member.Examination is { } examination) judge(check, member, examination);
            else check.Unchecked.Add($"{member.Name} ({member.Version})");
        }

        return check;
    }

    private Check CheckResource(string name, Action<Check, ExaminedMember, Examination> judge, params ProblemKind[] kinds) =>
        TakeProblems(CheckEach(name, judge), kinds);

    private Check TakeProblems(Check check, params ProblemKind[] kinds)
    {
        foreach (var problem in _problems.Where(problem => kinds.Any(kind => kind.ToName() == problem.Kind)).ToList())
        {
            check.Fail(problem.Description, problem.Remedy);
            _problems.Remove(problem);
        }

        return check;
    }
}
