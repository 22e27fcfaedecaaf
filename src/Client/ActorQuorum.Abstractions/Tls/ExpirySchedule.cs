using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Tls;

/// <summary>The time at which a TLS certificate expires, and the earlier time from which operators are warned about it.</summary>
internal readonly record struct ExpirySchedule(DateTimeOffset Time, DateTimeOffset WarningTime)
{
    /// <summary>
    /// The warning covers at most the last fifth of the lifetime, so that it does not appear before cert-manager renews the certificate,
    /// which happens when a third is left.
    /// </summary>
    private const int WarningPeriodsPerLifetime = 5;

    private static readonly TimeSpan s_maxWarningPeriod = TimeSpan.FromDays(14);

    public static ExpirySchedule Of(X509Certificate2 certificate)
    {
        DateTimeOffset end = certificate.NotAfter.ToUniversalTime();
        var period = (end - certificate.NotBefore.ToUniversalTime()) / WarningPeriodsPerLifetime;
        return new(end, end - (period < s_maxWarningPeriod ? period : s_maxWarningPeriod));
    }

    /// <summary>Returns the earliest times among a certificate and its intermediate certificates.</summary>
    public static ExpirySchedule Of(SslStreamCertificateContext certificate)
    {
        var all = certificate.IntermediateCertificates.Append(certificate.TargetCertificate).Select(Of).ToList();
        return new(all.Min(each => each.Time), all.Min(each => each.WarningTime));
    }

    public bool IsNear(DateTimeOffset now) => now > WarningTime;
}
