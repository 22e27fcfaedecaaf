using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Tests.Support;

internal static class TlsKeys
{
    /// <summary>Prepares a client's certificate for TLS. Windows refuses a key that is only in memory.</summary>
    public static SslStreamCertificateContext ToContext(this X509Certificate2 certificate) => SslStreamCertificateContext.Create(
        OperatingSystem.IsLinux() ? new(certificate) : X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null),
        null, offline: true);
}
