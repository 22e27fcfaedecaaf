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
    /// <exception cref="Exception">The file cannot be used. See <see cref="CertificateFile.IsUnreadable"/>.</exception>
    public RevokedCertificates(string path)
    {
        try
        {
            foreach (var block in CertificateFile.ReadBlocks(path, "X509 CRL", MaxFileBytes))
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

    /// <summary>Returns the lists in DER format.</summary>
    public IEnumerable<byte> Encode() => _lists.SelectMany(list => list.Encoded.ToArray());

    /// <summary>Returns the issuer of a CRL that one of the CAs has issued, or null.</summary>
    public string? FindTrustedIssuer(IReadOnlyList<X509Certificate2> authorities) =>
        _lists.Find(list => authorities.Any(list.IsFrom))?.Issuer;

    /// <summary>
    /// Returns the issuer of a CRL that none of the CAs has issued, or null. Signatures are compared, because two CAs can share a name.
    /// </summary>
    public string? FindForeignIssuer(IReadOnlyList<X509Certificate2> authorities) =>
        _lists.Find(list => !authorities.Any(list.IsFrom))?.Issuer;

    /// <summary>Returns the issuer of a delta CRL whose base CRL is missing from the file or outdated, or null.</summary>
    public string? FindDeltaWithoutBase(IReadOnlyList<X509Certificate2> authorities) =>
        _lists.Find(list => list.IsDelta && !HasBase(list, _lists, authorities))?.Issuer;

    /// <summary>
    /// Returns the earlier CRLs that must stay in force, because these CRLs do not replace them. A CRL replaces an earlier one of the same
    /// CA if it revokes the same certificates, or if it is newer and complete for the earlier one's scope. For example, a delta CRL or
    /// another partition omits certificates that are still revoked.
    /// </summary>
    public RevokedCertificates FindDropped(IEnumerable<RevokedCertificates> earlier, IReadOnlyList<X509Certificate2> authorities)
    {
        var earlierLists = earlier.SelectMany(file => file._lists).ToList();
        var dropped = earlierLists.Where(old => !old.IsEmpty && !_lists.Exists(list => Replaces(list, old)));
        return new(dropped.DistinctBy(old => Convert.ToHexString(old.Signature)));

        bool Replaces(RevocationList list, RevocationList old)
        {
            var authority = authorities.FirstOrDefault(old.IsFrom);

            // Both CRLs must be from the same CA. If no trusted CA issued the old one, only the names can be compared.
            if (authority is null ? list.Issuer != old.Issuer : !list.IsFrom(authority)) return false;

            // The new CRL takes precedence if it is at least as recent. Regardless of age, it also does if it is from a trusted CA and the
            // old CRL is from an untrusted CA with the same name.
            var takesPrecedence = list.Follows(old) || (authority is null && authorities.Any(list.IsFrom));

            // A base CRL that has left the file may be the delta's, so the base of another partition must not stand in for it.
            var missing = earlierLists.Where(other => !_lists.Exists(current => !current.IsDelta && current.HasPartitionOf(other)));
            var hasBase = list.IsDelta && HasBase(list, _lists.Concat(missing), authorities);
            return (takesPrecedence && list.CoversScopeOf(old, hasBase)) || list.RevokesAllOf(old);
        }
    }

    public bool Contains(ChainLink link) => _lists.Exists(list => list.Contains(link));

    /// <summary>Looks for the base CRL among those that the same CA has signed, because two CAs can share a name.</summary>
    private static bool HasBase(RevocationList delta, IEnumerable<RevocationList> lists, IReadOnlyList<X509Certificate2> authorities)
    {
        var authority = authorities.FirstOrDefault(delta.IsFrom);
        return delta.HasBaseIn(lists.Where(list => authority is null ? list.Issuer == delta.Issuer : list.IsFrom(authority)));
    }
}
