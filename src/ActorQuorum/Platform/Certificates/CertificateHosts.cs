using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Platform.Certificates;

/// <summary>Checks the host names in a certificate, which distinguish a node's certificate from a user's.</summary>
internal static class CertificateHosts
{
    /// <summary>Whether a client that dials the host would accept the certificate's names.</summary>
    public static bool IsValidFor(this X509Certificate2 certificate, string host, bool allowsCommonName = true)
    {
        var bare = host.Trim('[', ']').Split('%')[0];
        return Uri.CheckHostName(bare) != UriHostNameType.Unknown && certificate.MatchesHostname(bare, allowCommonName: allowsCommonName);
    }

    /// <summary>
    /// Whether the certificate has a host among its subject alternative names, and is therefore a node's. The extended key usage cannot
    /// show this, because by default both <c>openssl x509 -req</c> and cfssl issue user certificates that are also valid for servers.
    /// </summary>
    public static bool ListsHosts(this X509Certificate2 certificate) => certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
        .Any(names => names.EnumerateDnsNames().Any(name => name.Length > 0) || names.EnumerateIPAddresses().Any());
}
