using System.Formats.Asn1;
using System.Numerics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Tls;

namespace ActorQuorum.Platform.Certificates;

/// <summary>The certificates in a file of revocation lists (RFC 5280 §5.1).</summary>
/// <remarks>The file is trusted, like that of the authorities. So signatures are not checked, and expired lists still count.</remarks>
internal sealed class RevokedCertificates
{
    private const int MaxFileBytes = 16 << 20;

    private readonly HashSet<(string Issuer, BigInteger Serial)> _revoked = [];

    /// <param name="path">A PEM or DER file with one or more lists.</param>
    /// <exception cref="Exception">The file cannot be used. See <see cref="CertificateFile.IsUnreadable"/>.</exception>
    public RevokedCertificates(string path)
    {
        try
        {
            foreach (var block in CertificateFile.ReadBlocks(path, "X509 CRL", MaxFileBytes))
            {
                var lists = new AsnReader(block, AsnEncodingRules.BER);
                do Add(lists.ReadSequence().ReadSequence());
                while (lists.HasData);
            }
        }
        catch (AsnContentException malformed)
        {
            throw new CryptographicException("It is not a certificate revocation list in PEM or DER format.", malformed);
        }
    }

    public bool Contains(X509Certificate2 certificate) => _revoked.Contains(
        (certificate.IssuerName.Name, new BigInteger(certificate.SerialNumberBytes.Span, isUnsigned: true, isBigEndian: true)));

    private static bool IsTime(Asn1Tag tag) => tag == Asn1Tag.UtcTime || tag == Asn1Tag.GeneralizedTime;

    private void Add(AsnReader list)
    {
        // The optional version, and the algorithm of the signature.
        if (list.PeekTag() == Asn1Tag.Integer) list.ReadEncodedValue();
        list.ReadSequence();
        var issuer = new X500DistinguishedName(list.ReadEncodedValue().Span).Name;
        if (!IsTime(list.PeekTag())) throw new AsnContentException();
        while (list.HasData && IsTime(list.PeekTag())) list.ReadEncodedValue();
        if (!list.HasData || list.PeekTag() != Asn1Tag.Sequence) return;
        for (var entries = list.ReadSequence(); entries.HasData;)
            _revoked.Add((issuer, new(entries.ReadSequence().ReadIntegerBytes().Span, isUnsigned: true, isBigEndian: true)));
    }
}
