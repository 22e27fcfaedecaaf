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

    /// <summary>RSA and ECDSA, each with those hashes.</summary>
    private static readonly string[] s_verifiableAlgorithms =
    [
        "1.2.840.113549.1.1.11", "1.2.840.113549.1.1.12", "1.2.840.113549.1.1.13",
        "1.2.840.10045.4.3.2", "1.2.840.10045.4.3.3", "1.2.840.10045.4.3.4",
    ];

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
                do _lists.Add(Read(lists.PeekEncodedValue(), lists.ReadSequence()));
                while (lists.HasData);
            }
        }
        catch (AsnContentException malformed)
        {
            throw new CryptographicException("It is not a certificate revocation list in PEM or DER format.", malformed);
        }
    }

    private RevokedCertificates(IEnumerable<RevocationList> lists) => _lists.AddRange(lists);

    /// <summary>Returns the lists in DER format.</summary>
    public IEnumerable<byte> Encode() => _lists.SelectMany(list => list.Encoded.ToArray());

    /// <summary>Returns the issuer of a list that one of the authorities has made, or null.</summary>
    public string? FindTrustedIssuer(IReadOnlyList<X509Certificate2> authorities) =>
        _lists.Find(list => authorities.Any(authority => IsFrom(list, authority)))?.Issuer;

    /// <summary>
    /// Returns the earlier lists that revoke something, and that these lists do not replace. Only a list of the same authority does that.
    /// An older one must also revoke the same certificates.
    /// </summary>
    public RevokedCertificates FindDropped(IEnumerable<RevokedCertificates> earlier, IReadOnlyList<X509Certificate2> authorities)
    {
        var revoking = earlier.SelectMany(file => file._lists).Where(old => old.Serials.Count > 0);
        var dropped = revoking.Where(old => !_lists.Exists(list => Replaces(list, old)));
        return new(dropped.DistinctBy(old => Convert.ToHexString(old.Signature)));

        bool Replaces(RevocationList list, RevocationList old) => authorities.FirstOrDefault(known => IsFrom(old, known)) is { } authority
            ? IsFrom(list, authority) && Follows(list, old)
            : list.Issuer == old.Issuer && (Follows(list, old) || authorities.Any(known => IsFrom(list, known)));

        static bool Follows(RevocationList list, RevocationList old) =>
            list.IssuedAt >= old.IssuedAt || list.Serials.IsSupersetOf(old.Serials);
    }

    /// <summary>Some tools spell the issuer differently in a list. Its signature then shows whose list it is.</summary>
    public bool Contains(ChainLink link) => _lists.Exists(
        list => list.Serials.Contains(link.Serial) && (list.Issuer == link.IssuerName || IsSignedBy(list, link.IssuerBytes)));

    /// <summary>Returns the issuer of a list that none of the authorities has made, or null. Two authorities can share a name.</summary>
    public string? FindForeignIssuer(IReadOnlyList<X509Certificate2> authorities) =>
        _lists.Find(list => !authorities.Any(authority => IsFrom(list, authority)))?.Issuer;

    private static bool IsFrom(RevocationList list, X509Certificate2 authority) =>
        s_verifiableAlgorithms.Contains(list.Algorithm) ? IsSignedBy(list, authority) : list.Issuer == authority.SubjectName.Name;

    private static bool IsSignedBy(RevocationList list, byte[]? issuerBytes)
    {
        if (issuerBytes is null) return false;
        using var issuer = X509CertificateLoader.LoadCertificate(issuerBytes);
        return IsSignedBy(list, issuer);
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

    private static RevocationList Read(ReadOnlyMemory<byte> encoded, AsnReader signed)
    {
        var signedBytes = signed.PeekEncodedValue();
        var list = signed.ReadSequence();

        // Both parts name the algorithm of the signature. The list can begin with a version.
        var algorithm = signed.ReadSequence().ReadObjectIdentifier();
        var signature = signed.ReadBitString(out _);
        if (list.PeekTag() == Asn1Tag.Integer) list.ReadEncodedValue();
        list.ReadSequence();
        var issuer = new X500DistinguishedName(list.ReadEncodedValue().Span).Name;
        if (!IsTime(list.PeekTag())) throw new AsnContentException();
        var issuedAt = list.PeekTag() == Asn1Tag.UtcTime ? list.ReadUtcTime() : list.ReadGeneralizedTime();
        while (list.HasData && IsTime(list.PeekTag())) list.ReadEncodedValue();
        HashSet<BigInteger> serials = [];
        var entries = list.HasData && list.PeekTag() == Asn1Tag.Sequence ? list.ReadSequence() : null;
        while (entries is { HasData: true })
            serials.Add(new(entries.ReadSequence().ReadIntegerBytes().Span, isUnsigned: true, isBigEndian: true));
        return new(issuer, serials, signedBytes, algorithm, signature, issuedAt, encoded);
    }

    private sealed record RevocationList(
        string Issuer, HashSet<BigInteger> Serials, ReadOnlyMemory<byte> SignedBytes, string Algorithm, byte[] Signature,
        DateTimeOffset IssuedAt, ReadOnlyMemory<byte> Encoded);
}
