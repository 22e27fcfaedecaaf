using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Replicas;
using ActorQuorum.Tls;

namespace ActorQuorum.Node;

/// <summary>Measures what <c>aq doctor</c> asks a node for. The command judges the results.</summary>
internal static class SelfExamination
{
    private const string PeerTls = "akka.remote.socket.tls";

    public static Examination Take(Replica node, IFileSystem files, TimeSpan? backupAge)
    {
        var flushes = node.View.RecentFlushes.GetCounts(node.Tally.FsyncSeconds);
        var result = new Examination
        {
            ClockMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds(),
            Flushes = flushes.Sum(),
            FlushMedianMs = 1000 * (DurationBuckets.Quantile(flushes, 0.5) ?? 0),
            FlushP99Ms = 1000 * (DurationBuckets.Quantile(flushes, 0.99) ?? 0),
            HeapBytes = GC.GetTotalMemory(forceFullCollection: false),
            HeapLimitBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes,
            Certificates = { ReadCertificates(node.Options) },
            Disconnected =
            {
                node.View.Members.Where(member => member.Id != node.Self && !node.Peers.GetConnectionStatus(member.Id).IsConnected)
                    .Select(member => member.Name.Length > 0 ? member.Name : member.Id.ToString()),
            },
        };
        if (backupAge is { } age) result.BackupAgeMs = (long)age.TotalMilliseconds;
        try
        {
            if (node.Disk is not null) result.DiskFreeBytes = files.GetFreeBytes(node.Options.DataDirectory);
            if (DescriptorAccount.Process is { IsLimited: true } descriptors)
                (result.OpenFiles, result.MaxOpenFiles) = (descriptors.Count(), descriptors.Limit);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The command reports the missing numbers.
        }

        return result;
    }

    /// <summary>Reads the files, because a node reloads them when they change, and needs them at its next start.</summary>
    private static IEnumerable<CertificateExpiry> ReadCertificates(NodeOptions options)
    {
        var clients = options.Server.Tls is { } tls
            ? ReadPair(("server.tls.certificate", tls.Certificate), tls.Key, tls.Password, ("server.tls.authority", tls.Authority))
            : [];
        if (options.Akka?.GetBoolean($"{PeerTls}.enabled") != true) return clients;
        const string Certificate = $"{PeerTls}.certificate", Authority = $"{PeerTls}.authority.path";
        return clients.Concat(ReadPair(
            ($"{Certificate}.path", options.Akka.GetString($"{Certificate}.path")), options.Akka.GetString($"{Certificate}.key"),
            options.Akka.GetString($"{Certificate}.password"), (Authority, options.Akka.GetString(Authority))));
    }

    private static IEnumerable<CertificateExpiry> ReadPair(
        (string Setting, string Path) certificate, string? key, string? password, (string Setting, string? Path) authority)
    {
        SslStreamCertificateContext? own = null;
        yield return Read(certificate.Setting, () => (own = CertificateFile.ReadWithPrivateKey(certificate.Path, key, password)).GetEnd());
        if (!string.IsNullOrEmpty(authority.Path))
            yield return Read(authority.Setting, () => GetEnd(CertificateFile.ReadAuthorities(authority.Path), own));
    }

    /// <summary>During a change of the authority, the file has two. The one that has signed the node's certificate counts.</summary>
    private static DateTime GetEnd(X509Certificate2Collection authorities, SslStreamCertificateContext? own)
    {
        var issuer = (own?.IntermediateCertificates.LastOrDefault() ?? own?.TargetCertificate)?.Issuer;
        return authorities.MaxBy(authority => (authority.Subject == issuer, authority.NotAfter))!.NotAfter;
    }

    private static CertificateExpiry Read(string setting, Func<DateTime> readEnd)
    {
        try
        {
            return new() { Setting = setting, ExpiresMs = new DateTimeOffset(readEnd()).ToUnixTimeMilliseconds() };
        }
        catch (Exception e) when (CertificateFile.IsUnreadable(e))
        {
            return new() { Setting = setting };
        }
    }
}
