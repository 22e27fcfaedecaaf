using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Tls;

/// <summary>When a certificate expires, and when the warning about its expiry begins.</summary>
internal readonly record struct Expiry(DateTimeOffset Time, DateTimeOffset WarningTime)
{
    /// <summary>The warning covers at most a fifth of the lifetime, because cert-manager renews only when a third is left.</summary>
    private const int WarningPeriodsPerLifetime = 5;

    private static readonly TimeSpan s_maxWarningPeriod = TimeSpan.FromDays(14);

    public static Expiry Of(X509Certificate2 certificate)
    {
        DateTimeOffset end = certificate.NotAfter.ToUniversalTime();
        var period = (end - certificate.NotBefore.ToUniversalTime()) / WarningPeriodsPerLifetime;
        return new(end, end - (period < s_maxWarningPeriod ? period : s_maxWarningPeriod));
    }

    /// <summary>Returns the earliest times among a certificate and its intermediate certificates.</summary>
    public static Expiry Of(SslStreamCertificateContext certificate)
    {
        var all = certificate.IntermediateCertificates.Append(certificate.TargetCertificate).Select(Of).ToList();
        return new(all.Min(each => each.Time), all.Min(each => each.WarningTime));
    }

    /// <summary>For a certificate whose lifetime is unknown.</summary>
    public static Expiry At(DateTimeOffset end) => new(end, end - s_maxWarningPeriod);

    public bool IsNear(DateTimeOffset now) => now > WarningTime;
}
