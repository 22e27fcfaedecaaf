using System.Formats.Asn1;
using System.Numerics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Tls;

namespace ActorQuorum.Platform.Certificates;

/// <summary>The certificates in a file of revocation lists (RFC 5280 §5.1).</summary>
/// <remarks>The file is trusted, like that of the authorities. So a list needs no valid signature, and never expires.</remarks>
internal sealed class RevokedCertificates
{
    private const int MaxFileBytes = 16 << 20;

    private static readonly HashAlgorithmName[] s_hashes = [HashAlgorithmName.SHA256, HashAlgorithmName.SHA384, HashAlgorithmName.SHA512];

    private readonly List<RevocationList> _lists = [];

    /// <param name="path">A PEM or DER file with one or more lists.</param>
    /// <exception cref="Exception">The file cannot be used. See <see cref="CertificateFile.IsUnreadable"/>.</exception>
    public RevokedCertificates(string path)
    {
        try
        {
            foreach (var block in CertificateFile.ReadBlocks(path, "X509 CRL", MaxFileBytes))
            {
                var lists = new AsnReader(block, AsnEncodingRules.BER);
                do _lists.Add(Read(lists.ReadSequence()));
                while (lists.HasData);
            }
        }
        catch (AsnContentException malformed)
        {
            throw new CryptographicException("It is not a certificate revocation list in PEM or DER format.", malformed);
        }
    }

    /// <summary>Some tools spell the issuer differently in a list. Its signature then shows whose list it is.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="issuer">The certificate that has signed it, if that is known.</param>
    public bool Contains(X509Certificate2 certificate, X509Certificate2? issuer)
    {
        var serial = new BigInteger(certificate.SerialNumberBytes.Span, isUnsigned: true, isBigEndian: true);
        return _lists.Exists(list => list.Serials.Contains(serial)
            && (list.Issuer == certificate.IssuerName.Name || (issuer is not null && IsSignedBy(list, issuer))));
    }

    private static bool IsSignedBy(RevocationList list, X509Certificate2 issuer)
    {
        using var rsa = issuer.GetRSAPublicKey();
        using var ecdsa = issuer.GetECDsaPublicKey();
        return s_hashes.Any(hash =>
            rsa?.VerifyData(list.SignedBytes.Span, list.Signature, hash, RSASignaturePadding.Pkcs1)
            ?? ecdsa?.VerifyData(list.SignedBytes.Span, list.Signature, hash, DSASignatureFormat.Rfc3279DerSequence)
            ?? false);
    }

    private static bool IsTime(Asn1Tag tag) => tag == Asn1Tag.UtcTime || tag == Asn1Tag.GeneralizedTime;

    private static RevocationList Read(AsnReader signed)
    {
        var signedBytes = signed.PeekEncodedValue();
        var list = signed.ReadSequence();

        // Both parts name the algorithm of the signature. The list can begin with a version.
        signed.ReadSequence();
        var signature = signed.ReadBitString(out _);
        if (list.PeekTag() == Asn1Tag.Integer) list.ReadEncodedValue();
        list.ReadSequence();
        var issuer = new X500DistinguishedName(list.ReadEncodedValue().Span).Name;
        if (!IsTime(list.PeekTag())) throw new AsnContentException();
        while (list.HasData && IsTime(list.PeekTag())) list.ReadEncodedValue();
        HashSet<BigInteger> serials = [];
        var entries = list.HasData && list.PeekTag() == Asn1Tag.Sequence ? list.ReadSequence() : null;
        while (entries is { HasData: true })
            serials.Add(new(entries.ReadSequence().ReadIntegerBytes().Span, isUnsigned: true, isBigEndian: true));
        return new(issuer, serials, signedBytes, signature);
    }

    private sealed record RevocationList(string Issuer, HashSet<BigInteger> Serials, ReadOnlyMemory<byte> SignedBytes, byte[] Signature);
}
