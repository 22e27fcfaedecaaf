using System.Numerics;
using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Platform.Certificates;

/// <summary>
/// The data needed to look up one certificate of a chain in a revocation list. Unlike an <see cref="X509Chain"/>, it stays valid after the
/// TLS handshake, so that open connections can be checked again when the list changes.
/// </summary>
/// <param name="SerialBytes">The serial number.</param>
/// <param name="IssuerName">The issuer, as the certificate spells it.</param>
/// <param name="IssuerBytes">The issuer's certificate in DER format, if known.</param>
internal sealed record ChainLink(byte[] SerialBytes, string IssuerName, byte[]? IssuerBytes)
{
    public BigInteger Serial => new(SerialBytes, isUnsigned: true, isBigEndian: true);

    public static ChainLink[] ListAll(X509Certificate2 certificate, X509Chain? chain)
    {
        X509Certificate2[] path = [certificate, .. chain?.ChainElements.Skip(1).Select(element => element.Certificate) ?? []];
        return [.. path.Select((each, at) => Create(each, path.ElementAtOrDefault(at + 1)))];
    }

    private static ChainLink Create(X509Certificate2 certificate, X509Certificate2? issuer) =>
        new(certificate.SerialNumberBytes.ToArray(), certificate.IssuerName.Name, issuer?.RawData);
}
