using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Tls;

namespace ActorQuorum.Platform.Certificates;

/// <summary>
/// The certificate revocation lists (CRLs, RFC 5280 §5.1) in one file, against which a port checks its peers' certificates.
/// </summary>
/// <remarks>The file is trusted, like the CA file, so a CRL needs no valid signature and never expires.</remarks>
internal sealed class RevokedCertificates
{
    private const int MaxFileBytes = 16 << 20;

    private readonly List<RevocationList> _lists = [];

    /// <param name="path">A PEM or DER file with one or more lists.</param>
    /// <param name="maxBytes">The largest size of the file.</param>
    /// <exception cref="Exception">The file cannot be used. See <see cref="CertificateFile.IsUnreadable"/>.</exception>
    public RevokedCertificates(string path, int maxBytes = MaxFileBytes)
    {
        try
        {
            foreach (var block in CertificateFile.ReadBlocks(path, "X509 CRL", maxBytes))
            {
                var lists = new AsnReader(block, AsnEncodingRules.BER);
                do _lists.Add(new(lists.ReadEncodedValue()));
                while (lists.HasData);
            }
        }
        catch (AsnContentException malformed)
        {
            throw new CryptographicException("It is not a certificate revocation list in PEM or DER format.", malformed);
        }
    }

    private RevokedCertificates(IEnumerable<RevocationList> lists) => _lists.AddRange(lists);

    /// <summary>Whether these lists are no longer in the configured file. See <see cref="KeepEarlier"/>.</summary>
    public bool IsEarlier { get; private init; }

    /// <summary>Returns the lists in DER format.</summary>
    public IEnumerable<byte> Encode() => _lists.SelectMany(list => list.Encoded.ToArray());

    /// <summary>
    /// Returns the issuer of a CRL that none of the CAs has issued, or null. Signatures are compared, because two CAs can share a name.
    /// </summary>
    public string? FindForeignIssuer(IReadOnlyList<X509Certificate2> authorities) =>
        _lists.Find(list => !authorities.Any(list.IsFrom))?.Issuer;

    /// <summary>Returns the issuer of a delta CRL whose base CRL is missing from the file or outdated, or null.</summary>
    public string? FindDeltaWithoutBase(IReadOnlyList<X509Certificate2> authorities) =>
        _lists.Find(list => list.IsDelta && !list.HasBaseIn(ListFromIssuerOf(list, _lists, authorities)))?.Issuer;

    /// <summary>Returns the issuer of an earlier CRL of a trusted CA that is newer than all that CA's CRLs in this file, or null.</summary>
    public string? FindOutdatedIssuer(RevokedCertificates earlier, IReadOnlyList<X509Certificate2> authorities) =>
        earlier._lists.Find(old => authorities.Any(old.IsFrom)
            && ListFromIssuerOf(old, _lists, authorities).TrueForAll(list => list.IssuedAt < old.IssuedAt))?.Issuer;

    /// <summary>
    /// Returns the earlier CRLs that are needed beside this file, because a revocation is permanent. A CRL is dropped only if other CRLs of
    /// the same CA have all its entries, so that few CRLs remain even if the CA regularly removes expired certificates.
    /// </summary>
    public RevokedCertificates KeepEarlier(IEnumerable<RevokedCertificates> earlier, IReadOnlyList<X509Certificate2> authorities)
    {
        var kept = earlier.SelectMany(file => file._lists).OrderBy(list => list.IssuedAt).ToList();
        foreach (var old in kept.ToArray())
        {
            kept.Remove(old);
            if (!old.IsCoveredBy(ListFromIssuerOf(old, _lists.Concat(kept), authorities))) kept.Add(old);
        }

        return new(kept) { IsEarlier = true };
    }

    /// <summary>
    /// Whether a CRL revokes the certificate. An earlier CRL does not apply to a new CA that has its CA's name, because that CA may use the
    /// same serial numbers again.
    /// </summary>
    public bool Contains(ChainLink link) => _lists.Exists(list => list.Contains(link) && !(IsEarlier && list.IsFromNamesakeOfIssuer(link)));

    /// <summary>Returns the lists with the same CA as one list. CAs can share a name, so a trusted one is recognized by its key.</summary>
    private static List<RevocationList> ListFromIssuerOf(
        RevocationList one, IEnumerable<RevocationList> lists, IReadOnlyList<X509Certificate2> authorities) =>
        authorities.FirstOrDefault(one.IsFrom) is { } authority
            ? [.. lists.Where(list => list.IsFrom(authority))]
            : [.. lists.Where(list => list.Issuer == one.Issuer && !authorities.Any(list.IsFrom))];
}
