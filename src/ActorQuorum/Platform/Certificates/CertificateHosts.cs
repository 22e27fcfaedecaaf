using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace ActorQuorum.Platform.Certificates;

/// <summary>Checks the host names in a certificate, which distinguish a node's certificate from a user's.</summary>
internal static class CertificateHosts
{
    private const string CommonNameId = "2.5.4.3";

    /// <summary>Whether a client that dials the host would accept the certificate's names.</summary>
    public static bool IsValidFor(this X509Certificate2 certificate, string host, bool allowsCommonName = true)
    {
        var bare = host.Trim('[', ']').Split('%')[0].TrimEnd('.');
        var kind = Uri.CheckHostName(bare);
        if (kind == UriHostNameType.Unknown) return false;
        if (certificate.MatchesHostname(bare, allowCommonName: allowsCommonName)) return true;
        if (!allowsCommonName) return false;

        // SslStream on Linux accepts more common names than MatchesHostname does: any of several, a wildcard, and an IP address although
        // the certificate has alternative names. Members with such certificates can dial each other, so they must also be admitted.
        var commonNames = certificate.SubjectName.EnumerateRelativeDistinguishedNames().SelectMany(ReadCommonNames);
        if (kind != UriHostNameType.Dns) return commonNames.Contains(bare, StringComparer.OrdinalIgnoreCase);

        // As in OpenSSL, a wildcard needs two labels after it, and does not match an underscore.
        var labels = bare.Split('.');
        var wildcard = labels.Length > 2 && !labels[0].Contains('_', StringComparison.Ordinal) ? $"*{bare[labels[0].Length..]}" : bare;
        return !certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().Any(names => names.EnumerateDnsNames().Any())
            && commonNames.Intersect([bare, wildcard], StringComparer.OrdinalIgnoreCase).Any();
    }

    /// <summary>
    /// Whether the certificate has a host among its subject alternative names, and is therefore a node's. The extended key usage cannot
    /// show this, because by default both <c>openssl x509 -req</c> and cfssl issue user certificates that are also valid for servers.
    /// </summary>
    public static bool ListsHosts(this X509Certificate2 certificate) => certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
        .Any(names => names.EnumerateDnsNames().Any(name => name.Length > 0) || names.EnumerateIPAddresses().Any());

    /// <summary>Returns the parts of the subject that consist of a common name alone, in their encoded order.</summary>
    public static IEnumerable<X500RelativeDistinguishedName> ListCommonNames(this X509Certificate2 certificate) =>
        certificate.SubjectName.EnumerateRelativeDistinguishedNames(reversed: false)
            .Where(part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonNameId);

    /// <summary>.NET reads only names with a single attribute, so one such as <c>CN=host+OU=servers</c> is parsed here.</summary>
    private static IEnumerable<string?> ReadCommonNames(X500RelativeDistinguishedName name)
    {
        if (!name.HasMultipleElements) return name.GetSingleElementType().Value == CommonNameId ? [name.GetSingleElementValue()] : [];
        List<string> found = [];
        var attributes = new AsnReader(name.RawData, AsnEncodingRules.BER).ReadSetOf();
        while (attributes.HasData)
        {
            var attribute = attributes.ReadSequence();
            if (attribute.ReadObjectIdentifier() == CommonNameId) found.Add(Encoding.UTF8.GetString(attribute.PeekContentBytes().Span));
        }

        return found;
    }
}
