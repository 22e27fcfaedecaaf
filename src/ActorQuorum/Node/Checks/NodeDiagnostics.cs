using ActorQuorum.Etcd;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting;
using ActorQuorum.Replicas;

namespace ActorQuorum.Node.Checks;

/// <summary>
/// Collects the measurements that <c>aq doctor</c> requests from a node: its clock, flush latency, memory, disk space, file descriptors,
/// certificates, backup age and peer connections. The command evaluates them.
/// </summary>
internal static class NodeDiagnostics
{
    public static Examination Collect(
        ReplicaView replica, IPeers peers, Func<long> getFreeBytes, TimeSpan? backupAge,
        IEnumerable<CertificateExpiration> certificates)
    {
        var flushes = replica.RecentFlushes;
        var result = new Examination
        {
            ClockMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds(),
            Flushes = flushes.Sum(),
            FlushMedianMs = 1000 * (DurationBuckets.Quantile(flushes, 0.5) ?? 0),
            FlushP99Ms = 1000 * (DurationBuckets.Quantile(flushes, 0.99) ?? 0),
            HeapBytes = GC.GetTotalMemory(forceFullCollection: false),
            HeapLimitBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes,
            Certificates = { certificates.Select(ToWire) },
            Disconnected =
            {
                replica.OtherMembers.Where(member => !peers.GetConnectionStatus(member.Id).IsConnected)
                    .Select(member => member.Name.Length > 0 ? member.Name : member.Id.ToString()),
            },
        };
        if (backupAge is { } age) result.BackupAgeMs = (long)age.TotalMilliseconds;
        try
        {
            if (!replica.IsInMemory) result.DiskFreeBytes = getFreeBytes();
            if (FileDescriptorBudget.Process is { IsLimited: true } descriptors)
                (result.OpenFiles, result.MaxOpenFiles) = (descriptors.Count(), descriptors.Limit);
        }
        catch (Exception e) when (e.IsIOError)
        {
            // Leave these fields unset. `aq doctor` reports that they are missing.
        }

        return result;
    }

    private static CertificateExpiry ToWire(CertificateExpiration expiration) =>
        new() { Setting = expiration.File.Name, ExpiresMs = expiration.Time.ToUnixTimeMilliseconds() };
}
