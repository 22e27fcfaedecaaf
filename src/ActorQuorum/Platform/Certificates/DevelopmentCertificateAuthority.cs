using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Tls;

namespace ActorQuorum.Platform.Certificates;

/// <summary>A certificate authority for development and tests. Issued certificates are valid only while the CA is.</summary>
internal sealed class DevelopmentCertificateAuthority(X509Certificate2 certificate) : IDisposable
{
    private const int SerialBytes = 16;

    public X509Certificate2 Certificate => certificate;

    public static DevelopmentCertificateAuthority Create(string name, DateTimeOffset from, DateTimeOffset until)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new(CreateRequest(name, key, isAuthority: true).CreateSelfSigned(from, until));
    }

    /// <summary>
    /// Issues a node certificate for the given host names and IP addresses. It allows both server and client authentication,
    /// because nodes also connect to each other.
    /// </summary>
    public X509Certificate2 IssueForNode(string name, IEnumerable<string> hosts, DateTimeOffset from, DateTimeOffset until)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in hosts)
        {
            if (IPAddress.TryParse(host, out var address)) names.AddIpAddress(address);
            else names.AddDnsName(host);
        }

        return Issue(name, [CertificateFile.ServerPurpose, CertificateFile.ClientPurpose], names.Build(), from, until);
    }

    /// <summary>Issues a user certificate. A client that presents it is authenticated as the user, but cannot act as a node.</summary>
    public X509Certificate2 IssueForUser(string name, DateTimeOffset from, DateTimeOffset until) =>
        Issue(name, [CertificateFile.ClientPurpose], null, from, until);

    public void Dispose() => certificate.Dispose();

    private static CertificateRequest CreateRequest(string commonName, ECDsa key, bool isAuthority)
    {
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(commonName);
        var usage = isAuthority ? X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign : X509KeyUsageFlags.DigitalSignature;
        var request = new CertificateRequest(subject.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(isAuthority, hasPathLengthConstraint: false, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(usage, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request;
    }

    /// <summary>Rejects an existing certificate that must not sign others (RFC 5280 §4.2.1.3 and §4.2.1.9), or that has expired.</summary>
    private void RequireValidIssuer(DateTimeOffset from)
    {
        var extensions = certificate.Extensions;
        var canSign = extensions.OfType<X509BasicConstraintsExtension>().Any(constraints => constraints.CertificateAuthority)
            && extensions.OfType<X509KeyUsageExtension>().All(usage => usage.KeyUsages.HasFlag(X509KeyUsageFlags.KeyCertSign));
        if (canSign && from < certificate.NotAfter) return;
        var problem = canSign ? "has expired" : "lacks CA:true or the key usage keyCertSign";
        throw new CryptographicException($"The CA \"{certificate.Subject}\" {problem}. Use another folder to create a new CA.");
    }

    private X509Certificate2 Issue(string name, OidCollection purposes, X509Extension? hosts, DateTimeOffset from, DateTimeOffset until)
    {
        RequireValidIssuer(from);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = CreateRequest(name, key, isAuthority: false);
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(purposes, critical: false));
        if (certificate.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault() is { } issuerKey)
            request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(issuerKey));
        if (hosts is not null) request.CertificateExtensions.Add(hosts);
        var end = until < certificate.NotAfter ? until : certificate.NotAfter;
        var start = from > certificate.NotBefore ? from : certificate.NotBefore;
        var serial = RandomNumberGenerator.GetBytes(SerialBytes);

        // An existing CA can have an RSA key. The simpler overload requires the same algorithm as that of the new key.
        using var rsa = certificate.GetRSAPrivateKey();
        using var signed = rsa is null
            ? request.Create(certificate, start, end, serial)
            : request.Create(
                certificate.SubjectName, X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1), start, end, serial);
        return signed.CopyWithPrivateKey(key);
    }
}
