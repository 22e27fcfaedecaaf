using System.Globalization;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;
using ActorQuorum.Replicas;

namespace ActorQuorum.Cli.Doctor;

/// <summary>The checks of <c>aq doctor</c> that look at one member at a time.</summary>
internal static class ResourceChecks
{
    private const double MaxFlushP99Ms = 250;
    private const double MaxFlushMedianMs = 50;

    /// <summary>With fewer flushes, a single slow one would decide the 99th percentile.</summary>
    private const int MinFlushesForP99 = 100;
    private const int MinFlushesForMedian = 5;
    private const long MinFreeBytes = 512L << 20;
    private const long MinOpenFiles = 1024;

    private static readonly TimeSpan s_minValidity = TimeSpan.FromDays(14);

    public static void CheckDiskLatency(Check check, ExaminedMember member, Examination disk)
    {
        if (disk.Flushes == 0 || member.Status!.DataDirectory.Length == 0)
        {
            check.Unchecked.Add($"{member.Name} (no flushes)");
            return;
        }

        var times = FormattableString.Invariant($"{disk.FlushMedianMs:0.#} ms (p99 {disk.FlushP99Ms:0.#} ms)");
        check.Facts.Add($"{member.Name} {times}");
        if (disk is { Flushes: >= MinFlushesForP99, FlushP99Ms: > MaxFlushP99Ms }
            or { Flushes: >= MinFlushesForMedian, FlushMedianMs: > MaxFlushMedianMs })
            check.Fail($"A flush takes {times} on {member.Name}.", "Give the data directory a faster disk, or one of its own.");
    }

    public static void CheckDiskRoom(Check check, ExaminedMember member, Examination disk)
    {
        if (!disk.HasDiskFreeBytes)
        {
            check.Unchecked.Add($"{member.Name} ({(member.Status!.DataDirectory.Length == 0 ? "no disk" : "cannot measure its disk")})");
            return;
        }

        check.Facts.Add($"{member.Name} {Show.Size(disk.DiskFreeBytes)} free");
        if (disk.DiskFreeBytes < MinFreeBytes && !Reports(member, ProblemKind.DiskNearlyFull))
            check.Fail($"The disk of {member.Name} has only {Show.Size(disk.DiskFreeBytes)} left.", "Free some space, or enlarge it.");
    }

    public static void CheckDescriptors(Check check, ExaminedMember member, Examination process)
    {
        if (!process.HasMaxOpenFiles)
        {
            check.Unchecked.Add($"{member.Name} (no known limit)");
            return;
        }

        check.Facts.Add($"{member.Name} {process.OpenFiles} of {process.MaxOpenFiles}");
        if (process.MaxOpenFiles < MinOpenFiles && !Reports(member, ProblemKind.DescriptorsNearlyUsed))
            check.Fail(
                $"{member.Name} can open only {process.MaxOpenFiles} files and connections.",
                "Raise its limit (ulimit -n, or LimitNOFILE for systemd).");
    }

    /// <summary>The heap's size includes garbage, so only the member can tell whether its memory is nearly full.</summary>
    public static void CheckMemory(Check check, ExaminedMember member, Examination process) => check.Facts.Add(
        $"{member.Name} heap {Show.Size(process.HeapBytes)} of {Show.Size(process.HeapLimitBytes)} "
        + $"(store {100 * member.Status!.MemorySize / Math.Max(1, member.Status.MemoryQuota)}% of its quota)");

    public static void CheckCertificates(Check check, ExaminedMember member, Examination examination, DateTimeOffset now)
    {
        var ends = new List<DateTimeOffset>();
        foreach (var certificate in examination.Certificates)
        {
            var what = $"The certificate in {certificate.Setting} of {member.Name}";
            if (certificate.ExpiresMs == 0)
            {
                check.Fail($"{what} cannot be read.", "Repair the file. The member uses the old one only until it stops.");
                continue;
            }

            ends.Add(DateTimeOffset.FromUnixTimeMilliseconds(certificate.ExpiresMs));
            CheckExpiry(check, what, ends[^1], now);
        }

        if (examination.Certificates.Count == 0) check.Facts.Add($"{member.Name} none");
        else if (ends.Count > 0) check.Facts.Add($"{member.Name} until {ToDay(ends.Min())}");
    }

    public static void CheckExpiry(Check check, string what, DateTimeOffset end, DateTimeOffset now)
    {
        if (end - now < s_minValidity)
            check.Fail(
                $"{what} {(end < now ? "expired" : "expires")} on {ToDay(end)}.",
                "Replace the file (docs/operate/security.md). Members reload their files without a restart.");
    }

    public static string ToDay(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);

    private static bool Reports(ExaminedMember member, ProblemKind kind) =>
        member.Status!.Problems.Any(problem => problem.Member == member.Status.Header.MemberId && problem.Kind == kind.ToName());
}
