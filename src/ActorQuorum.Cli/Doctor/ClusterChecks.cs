using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;
using ActorQuorum.Replicas;
using ActorQuorum.Tls;

namespace ActorQuorum.Cli.Doctor;

/// <summary>
/// Builds the checks that <c>aq doctor</c> prints for one cluster. The members diagnose their own problems, so this class mostly groups the
/// reported problems by topic, next to the related measurements. It adds what only the command can observe, such as members that do not
/// respond and the expiry of its own client certificate.
/// </summary>
/// <param name="members">All members.</param>
/// <param name="now">This machine's time.</param>
/// <param name="clientCertificateExpiry">When the command's client certificate expires, or null if it has none.</param>
internal sealed class ClusterChecks(IReadOnlyList<ExaminedMember> members, DateTimeOffset now, ExpirySchedule? clientCertificateExpiry)
{
    private readonly ExaminedMember[] _responding = [.. members.Where(member => member.Status is not null)];

    /// <summary>The reported problems that have not been assigned to a check yet.</summary>
    private readonly List<StatusProblem> _unclaimedProblems =
        [.. ProblemOutput.Merge(members.Select(each => each.Status).OfType<StatusResponse>())];

    public static IReadOnlyList<Check> Run(EtcdClient etcd, ExaminedMember[] members) =>
        new ClusterChecks(members, DateTimeOffset.UtcNow, etcd.Endpoints[0].CertificateExpiry).Run();

    public IReadOnlyList<Check> Run()
    {
        if (_responding.Length == 0) return [CheckMembers()];
        var reported = _unclaimedProblems.Select(problem => problem.Kind).ToHashSet();
        foreach (var (kind, description, remedy) in EtcdMemberDiagnostics.FindProblems(_responding))
            if (!reported.Contains(kind.ToName()))
                _unclaimedProblems.Add(new() { Kind = kind.ToName(), Description = description, Remedy = remedy });
        return
        [
            ClaimProblems(CheckMembers(), ProblemKind.NoSpareVoter, ProblemKind.CannotVote, ProblemKind.Withdrawn, ProblemKind.Removed),
            CheckLeader(),
            CheckEach("connections", facts => facts.AddConnections(), ProblemKind.MemberUnreachable),
            CheckVersions(),
            CheckEach("clocks", facts => facts.AddClock(), ProblemKind.ClocksDiffer),
            CheckEach(
                "disk latency", facts => facts.AddDiskLatency(), ProblemKind.SlowFlushes, ProblemKind.SlowDisk, ProblemKind.DiskHung),
            CheckEach(
                "disk room", facts => facts.AddFreeDiskSpace(),
                ProblemKind.DiskFull, ProblemKind.DiskNearlyFull, ProblemKind.SmallDisk, ProblemKind.StoreNearDiskQuota),
            CheckEach("descriptors", facts => facts.AddDescriptors(), ProblemKind.DescriptorsNearlyUsed, ProblemKind.FewDescriptors),
            CheckEach("memory", facts => facts.AddMemory(), ProblemKind.MemoryNearlyFull, ProblemKind.StoreNearMemoryQuota),
            CheckCertificates(), CheckAlarms(), CheckLag(), CheckBackups(), CheckOtherProblems(),
        ];
    }

    private Check CheckMembers()
    {
        var check = new Check("members") { Facts = { $"{_responding.Length} of {members.Count} respond" } };
        if (ProblemOutput.DescribeSpareVoters(_responding.Select(member => member.Status!)) is { } spare) check.Facts.Add(spare);
        foreach (var member in members.Where(member => member.Status is null))
        {
            if (member.Address is null)
                check.Unchecked.Add($"{member.Name} (no client address)");
            else if (EtcdErrors.IsStarting(member.Failure!))
                check.Fail($"{member.Name} is not serving clients yet: {member.Failure}", "Wait, and check again.");
            else
                check.Fail(
                    $"{member.Name} does not respond{(member.Name == member.Address ? "" : $" at {member.Address}")}: "
                    + $"{member.Failure!.TrimEnd('.')}.",
                    "Start the member, or check its log, the network and the options of this command.");
        }

        if (_responding.DistinctBy(member => member.Status!.Header.ClusterId).Count() > 1)
            check.Fail("The endpoints belong to different clusters.", "Run `aq status` to see the clusters, and correct --endpoints.");
        return check;
    }

    /// <summary>
    /// Checks that every member knows a leader and is ready. A readiness failure is left out if it only repeats a problem that the member
    /// reports anyway.
    /// </summary>
    private Check CheckLeader()
    {
        var check = ClaimProblems(new("leader"), ProblemKind.NoQuorum, ProblemKind.NoLeader);
        var leader = Array.Find(_responding, member => member.Status!.IsLeader);
        check.Facts.Add(leader is null ? "no responding member is the leader" : $"{leader.Name} in term {leader.Status!.RaftTerm}");
        var leaderless = _responding.Where(member => member.Status!.Leader == 0).ToList();
        if (leaderless.Count > 0 && check.Findings.Count == 0)
            check.Fail(
                $"No leader is known to {string.Join(", ", leaderless.Select(member => member.Name))}.",
                "Check that a majority of the members is running and connected.");
        foreach (var member in _responding.Except(leaderless))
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
        var versions = _responding.GroupBy(member => member.Version, member => member.Name).ToList();
        var level = _responding.Max(member => member.Status!.FeatureLevel);
        check.Facts.AddRange(versions.Select(version => version.Key));
        if (level > 0) check.Facts.Add($"feature level {level}");
        return ClaimProblems(check, ProblemKind.UpgradeUnfinished);
    }

    private Check CheckCertificates()
    {
        var check = CheckEach(
            "certificates", facts => facts.AddCertificates(), ProblemKind.CertificateExpiring, ProblemKind.TlsFilesUnusable);
        if (clientCertificateExpiry is not { } expiry) return check;
        check.Facts.Add($"this client until {MemberFacts.ToDay(expiry.Time)}");
        if (expiry.IsNear(now))
        {
            check.Fail(
                $"The certificate of this client {(expiry.Time < now ? "expired" : "expires")} on {MemberFacts.ToDay(expiry.Time)}.",
                "Replace the file (docs/operate/certificates.md).");
        }

        return check;
    }

    private Check CheckAlarms()
    {
        var check = new Check("alarms");
        var alarms = _responding.SelectMany(member => member.Status!.Errors).Select(ReportedAlarm.Parse).OfType<ReportedAlarm>()
            .Select(alarm => alarm.Name).Distinct().ToList();
        check.Facts.AddRange(alarms.DefaultIfEmpty("none"));
        return ClaimProblems(check, ProblemKind.NoSpace, ProblemKind.JournalFull, ProblemKind.Corrupt);
    }

    private Check CheckLag()
    {
        var check = new Check("lag");
        check.Facts.AddRange(_responding.Select(member => $"{member.Name} {member.Lag} entries"));
        return ClaimProblems(check, ProblemKind.CannotCatchUp, ProblemKind.FollowersBehind, ProblemKind.ApplyingBehind);
    }

    /// <summary>Reports the age of each member's latest automatic backup.</summary>
    private Check CheckBackups()
    {
        var check = new Check("backups");
        foreach (var member in _responding.Where(member => member.Examination is { HasBackupAgeMs: true }))
            check.Facts.Add($"{member.Name} {member.Examination!.BackupAgeMs / TimeSpan.MillisecondsPerMinute} min ago");
        if (check.Facts.Count == 0) check.Facts.Add("no automatic backup");
        return ClaimProblems(check, ProblemKind.BackupOverdue, ProblemKind.BackupsEnded, ProblemKind.BackupsOfOtherData);
    }

    /// <summary>Reports the problems that no other check has claimed, so it must run last.</summary>
    private Check CheckOtherProblems()
    {
        var check = CheckEach("other problems", _ => { });
        if (_unclaimedProblems.Count > 0 || _responding.Any(member => member.Examination is not null))
            check.Facts.AddRange(_unclaimedProblems.Select(problem => problem.Kind).Distinct().DefaultIfEmpty("none"));
        foreach (var problem in _unclaimedProblems) check.Fail(problem.Description, problem.Remedy);
        return check;
    }

    /// <summary>
    /// Creates a check with the measurements of each responding member, and with the reported problems of the given kinds.
    /// </summary>
    private Check CheckEach(string name, Action<MemberFacts> addFacts, params ProblemKind[] kinds)
    {
        var check = new Check(name);
        foreach (var member in _responding)
        {
            if (member.Examination is { } examination) addFacts(new(check, member, examination));
            else check.Unchecked.Add($"{member.Name} ({member.Version})");
        }

        return ClaimProblems(check, kinds);
    }

    /// <summary>Moves the reported problems of the given kinds into a check, so that each problem is printed once.</summary>
    private Check ClaimProblems(Check check, params ProblemKind[] kinds)
    {
        foreach (var problem in _unclaimedProblems.Where(problem => kinds.Any(kind => kind.ToName() == problem.Kind)).ToList())
        {
            check.Fail(problem.Description, problem.Remedy);
            _unclaimedProblems.Remove(problem);
        }

        return check;
    }
}
