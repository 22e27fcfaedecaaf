using System.Numerics;
using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Platform.Certificates;

/// <summary>Identifies a certificate in a revocation list. Unlike a chain, it stays valid after the handshake.</summary>
/// <param name="SerialBytes">The serial number.</param>
/// <param name="IssuerName">The issuer, as the certificate spells it.</param>
/// <param name="IssuerBytes">The certificate that has signed it, if that is known.</param>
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
