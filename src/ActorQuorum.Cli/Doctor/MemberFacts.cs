using System.Globalization;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Doctor;

/// <summary>
/// Formats the measurements of one member, such as its flush latency and free disk space, and adds them to the matching <see cref="Check"/>
/// of <c>aq doctor</c>.
/// </summary>
internal sealed class MemberFacts(Check check, ExaminedMember member, Examination examination)
{
    public void AddConnections() =>
        check.Facts.Add($"{member.Name} {(examination.Disconnected.Count == 0 ? "all" : "not all")}");

    public void AddClock() => check.Facts.Add(FormattableString.Invariant(
        $"{member.Name} {member.ClockOffset.TotalMilliseconds:+0;-0;+0} ±{member.ClockError.TotalMilliseconds:0} ms"));

    public void AddDiskLatency()
    {
        if (examination.Flushes == 0 || member.Status!.DataDirectory.Length == 0)
        {
            check.Unchecked.Add($"{member.Name} (no flushes)");
            return;
        }

        var times = $"{examination.FlushMedianMs:0.#} ms (p99 {examination.FlushP99Ms:0.#} ms)";
        check.Facts.Add($"{member.Name} {times}");
    }

    public void AddFreeDiskSpace()
    {
        if (!examination.HasDiskFreeBytes)
        {
            check.Unchecked.Add($"{member.Name} ({(member.Status!.DataDirectory.Length == 0 ? "no disk" : "cannot measure its disk")})");
            return;
        }

        check.Facts.Add($"{member.Name} {Show.Size(examination.DiskFreeBytes)} free");
    }

    public void AddDescriptors()
    {
        if (!examination.HasMaxOpenFiles)
        {
            check.Unchecked.Add($"{member.Name} (no known limit)");
            return;
        }

        check.Facts.Add($"{member.Name} {examination.OpenFiles} of {examination.MaxOpenFiles}");
    }

    public void AddMemory() => check.Facts.Add(
        $"{member.Name} heap {Show.Size(examination.HeapBytes)} of {Show.Size(examination.HeapLimitBytes)} "
        + $"(store {100 * member.Status!.MemorySize / Math.Max(1, member.Status.MemoryQuota)}% of its quota)");

    public void AddCertificates()
    {
        var expiryTimes = examination.Certificates.Where(certificate => certificate.ExpiresMs != 0)
            .Select(certificate => DateTimeOffset.FromUnixTimeMilliseconds(certificate.ExpiresMs)).ToList();
        if (examination.Certificates.Count == 0) check.Facts.Add($"{member.Name} none");
        else if (expiryTimes.Count > 0) check.Facts.Add($"{member.Name} until {ToDay(expiryTimes.Min())}");
    }

    public static string ToDay(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
}
