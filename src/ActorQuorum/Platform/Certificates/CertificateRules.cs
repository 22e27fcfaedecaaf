using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Platform.Certificates;

/// <summary>
/// The checks that a port applies to a certificate whose chain is already valid: it must not be revoked, and must have an allowed common
/// name or host name if those are configured.
/// </summary>
/// <param name="section">The name of the configuration section, for messages.</param>
/// <param name="revoked">The certificate revocation lists in force.</param>
/// <param name="commonNames">The allowed common names.</param>
/// <param name="hostNames">The allowed hosts. If there are neither hosts nor common names, all names are allowed.</param>
internal sealed class CertificateRules(
    string section, IReadOnlyList<RevokedCertificates> revoked, IReadOnlyList<string> commonNames, IReadOnlyList<string> hostNames)
{
    /// <summary>Returns what is wrong with a list of allowed hosts, or null.</summary>
    public static string? FindProblem(IEnumerable<string> hostNames) =>
        hostNames.FirstOrDefault(host => Uri.CheckHostName(host) == UriHostNameType.Unknown) is { } wrong
            ? $"has \"{wrong}\", which is neither a host name nor an IP address. Write each in full, without a port."
            : null;

    /// <summary>Returns why a certificate with a valid chain is rejected, or null.</summary>
    public string? Check(X509Certificate2 certificate, X509Chain? chain)
    {
        if (revoked.Count > 0 && CheckRevocation(ChainLink.ListAll(certificate, chain)) is { } rejection) return rejection;
        return IsAllowed(certificate) ? null : $"its certificate has no name from {section}.allowed-common-names or allowed-hostnames";
    }

    public bool IsAllowed(X509Certificate2 certificate) =>
        (commonNames.Count == 0 && hostNames.Count == 0) || HasAllowedName(certificate) || HasAllowedHost(certificate);

    /// <summary>Returns the reason for rejection if a certificate of the chain is revoked, or null.</summary>
    public string? CheckRevocation(ChainLink[] chain)
    {
        foreach (var lists in revoked)
        {
            if (Array.Find(chain, lists.Contains) is not { } listed) continue;
            var serial = Convert.ToHexString(listed.SerialBytes);
            return lists.IsEarlier
                ? $"its certificate is revoked: an earlier {section}.revocation-list had the serial number {serial}, and a revocation is "
                    + "permanent. Issue a new certificate"
                : $"its certificate is revoked: {section}.revocation-list has the serial number {serial}";
        }

        return null;
    }

    /// <summary>
    /// Whether the subject has a common name and all of its common names are allowed. All must be, because any one of them may be taken as
    /// the user's name.
    /// </summary>
    private bool HasAllowedName(X509Certificate2 certificate)
    {
        var names = certificate.ListCommonNames().ToList();
        return names.Count > 0 && names.TrueForAll(part => commonNames.Contains(part.GetSingleElementValue()));
    }

    private bool HasAllowedHost(X509Certificate2 certificate) =>
        hostNames.Any(host => certificate.MatchesHostname(host, allowWildcards: true, allowCommonName: false));
}
