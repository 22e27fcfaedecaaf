using System.Globalization;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Doctor;

/// <summary>
/// Formats the measurements of one member, such as its flush latency and free disk space, and adds them to the matching <see cref="Check"/>
/// of <c>aq doctor</c>.
/// </summary>
internal static class MemberFacts
{
    public static void AddConnections(Check check, ExaminedMember member, Examination examination) =>
        check.Facts.Add($"{member.Name} {(examination.Disconnected.Count == 0 ? "all" : "not all")}");

    public static void AddClock(Check check, ExaminedMember member) => check.Facts.Add(FormattableString.Invariant(
        $"{member.Name} {member.ClockOffset.TotalMilliseconds:+0;-0;+0} ±{member.ClockError.TotalMilliseconds:0} ms"));

    public static void AddDiskLatency(Check check, ExaminedMember member, Examination disk)
    {
        if (disk.Flushes == 0 || member.Status!.DataDirectory.Length == 0)
        {
            check.Unchecked.Add($"{member.Name} (no flushes)");
            return;
        }

        var times = $"{disk.FlushMedianMs:0.#} ms (p99 {disk.FlushP99Ms:0.#} ms)";
        check.Facts.Add($"{member.Name} {times}");
    }

    public static void AddFreeDiskSpace(Check check, ExaminedMember member, Examination disk)
    {
        if (!disk.HasDiskFreeBytes)
        {
            check.Unchecked.Add($"{member.Name} ({(member.Status!.DataDirectory.Length == 0 ? "no disk" : "cannot measure its disk")})");
            return;
        }

        check.Facts.Add($"{member.Name} {Show.Size(disk.DiskFreeBytes)} free");
    }

    public static void AddDescriptors(Check check, ExaminedMember member, Examination process)
    {
        if (!process.HasMaxOpenFiles)
        {
            check.Unchecked.Add($"{member.Name} (no known limit)");
            return;
        }

        check.Facts.Add($"{member.Name} {process.OpenFiles} of {process.MaxOpenFiles}");
    }

    public static void AddMemory(Check check, ExaminedMember member, Examination process) => check.Facts.Add(
        $"{member.Name} heap {Show.Size(process.HeapBytes)} of {Show.Size(process.HeapLimitBytes)} "
        + $"(store {100 * member.Status!.MemorySize / Math.Max(1, member.Status.MemoryQuota)}% of its quota)");

    public static void AddCertificates(Check check, ExaminedMember member, Examination examination)
    {
        var expiryTimes = examination.Certificates.Where(certificate => certificate.ExpiresMs != 0)
            .Select(certificate => DateTimeOffset.FromUnixTimeMilliseconds(certificate.ExpiresMs)).ToList();
        if (examination.Certificates.Count == 0) check.Facts.Add($"{member.Name} none");
        else if (expiryTimes.Count > 0) check.Facts.Add($"{member.Name} until {ToDay(expiryTimes.Min())}");
    }

    public static string ToDay(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
}
