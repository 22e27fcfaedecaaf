using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Tests.Remoting;

/// <summary>Creates certificate authorities and member certificates in a temporary directory.</summary>
internal sealed class Certificates : IDisposable
{
    private readonly ScratchFolder _directory = ScratchFolder.InTemp();

    public void Dispose() => _directory.Dispose();

    /// <summary>Returns the TLS settings for a member with a newly issued certificate.</summary>
    /// <param name="authority">The certificate authority that the member trusts.</param>
    /// <param name="address">The IP address that the certificate is issued for.</param>
    /// <param name="signer">An optional intermediate CA that signs the certificate and is included in the member's file.</param>
    public string Settings(X509Certificate2 authority, string address = "127.0.0.1", X509Certificate2? signer = null)
    {
        using var certificate = Member(signer ?? authority, address);
        return Settings(authority, certificate, signer);
    }

    public string Settings(X509Certificate2 authority, X509Certificate2 certificate, X509Certificate2? signer = null)
    {
        var pfx = _directory.GetPath($"{Guid.NewGuid():N}.pfx").Replace('\\', '/');
        var crt = Path.ChangeExtension(pfx, ".crt");
        var chain = new X509Certificate2Collection(certificate);
        if (signer is not null) chain.Insert(0, X509CertificateLoader.LoadCertificate(signer.RawData));
        File.WriteAllBytes(pfx, chain.Export(X509ContentType.Pfx, "secret")!);
        File.WriteAllText(crt, authority.ExportCertificatePem());
        return $$"""
            akka.remote.socket.tls {
              enabled = on
              certificate { path = "{{pfx}}", password = "secret" }
              authority.path = "{{crt}}"
            }

            """;
    }

    public static X509Certificate2 Authority(string name, X509Certificate2? issuer = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        var now = DateTimeOffset.UtcNow;
        if (issuer is null) return request.CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        using var signed = request.Create(issuer, now.AddHours(-23), now.AddHours(23), RandomNumberGenerator.GetBytes(8));
        return signed.CopyWithPrivateKey(key);
    }

    private static X509Certificate2 Member(X509Certificate2 authority, string address)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=member", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Parse(address));
        request.CertificateExtensions.Add(names.Build());
        var now = DateTimeOffset.UtcNow;
        using var signed = request.Create(authority, now.AddHours(-12), now.AddHours(12), RandomNumberGenerator.GetBytes(8));
        return signed.CopyWithPrivateKey(key);
    }
}
