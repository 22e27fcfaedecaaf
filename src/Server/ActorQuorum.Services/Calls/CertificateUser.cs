using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Platform.Certificates;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// The user name of a connection that authenticated with a TLS client certificate, which is the certificate's common name, as in etcd.
/// <c>CallAccess</c> uses it for calls without a token.
/// </summary>
internal sealed record CertificateUser(string Name)
{
    /// <summary>Returns the user of a valid certificate, or null if it has no common name.</summary>
    public static CertificateUser? FromCertificate(X509Certificate2 certificate)
    {
        // GetNameInfo would return another part of the subject if there is no common name.
        var name = certificate.ListCommonNames().LastOrDefault()?.GetSingleElementValue();
        return string.IsNullOrEmpty(name) ? null : new(name);
    }
}
