using System.Formats.Asn1;
using System.Numerics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Platform.Certificates;

/// <summary>
/// Parses one certificate revocation list (CRL, RFC 5280 §5.1): the certificates that it revokes, and its scope.
/// <see cref="RevokedCertificates"/> uses it to check certificates, and to decide whether a reloaded CRL replaces an earlier one.
/// </summary>
internal sealed class RevocationList
{
    private const string NumberId = "2.5.29.20";
    private const string DeltaIndicatorId = "2.5.29.27";
    private const string DistributionPointId = "2.5.29.28";
    private const string CertificateIssuerId = "2.5.29.29";

    /// <summary>Issuer's alternative name, reason code, invalidity date and authority key identifier.</summary>
    private static readonly string[] s_ignorableExtensionIds = ["2.5.29.18", "2.5.29.21", "2.5.29.24", "2.5.29.35"];

    private static readonly Asn1Tag s_extensionsTag = new(TagClass.ContextSpecific, 0, isConstructed: true);
    private static readonly Asn1Tag s_indirectTag = new(TagClass.ContextSpecific, 4);
    private static readonly Asn1Tag s_directoryNameTag = new(TagClass.ContextSpecific, 4, isConstructed: true);

    private static readonly HashAlgorithmName[] s_hashes = [HashAlgorithmName.SHA256, HashAlgorithmName.SHA384, HashAlgorithmName.SHA512];

    /// <summary>The OIDs of the RSA and ECDSA signature algorithms, each with SHA-256, SHA-384 and SHA-512.</summary>
    private static readonly string[] s_verifiableAlgorithms =
    [
        "1.2.840.113549.1.1.11", "1.2.840.113549.1.1.12", "1.2.840.113549.1.1.13",
        "1.2.840.10045.4.3.2", "1.2.840.10045.4.3.3", "1.2.840.10045.4.3.4",
    ];

    private readonly HashSet<Entry> _entries = [];
    private readonly ReadOnlyMemory<byte> _signedBytes;
    private readonly string _algorithm;
    private readonly DateTimeOffset _issuedAt;

    /// <summary>The issuing distribution point (§5.2.5), which limits the CRL to one partition. Otherwise empty.</summary>
    private byte[] _partition = [];

    /// <summary>The CRL number (§5.2.3), if there is one.</summary>
    private BigInteger? _number;

    /// <summary>The number of a delta CRL's base CRL. Otherwise null.</summary>
    private BigInteger? _baseNumber;

    private bool _isIndirect;
    private bool _hasUnknownExtension;

    /// <exception cref="AsnContentException">The bytes are not a CRL.</exception>
    public RevocationList(ReadOnlyMemory<byte> encoded)
    {
        Encoded = encoded;
        var signed = new AsnReader(encoded, AsnEncodingRules.BER).ReadSequence();
        _signedBytes = signed.PeekEncodedValue();
        var list = signed.ReadSequence();

        // The outer and the inner sequence both name the signature algorithm. The inner one may begin with a version.
        _algorithm = signed.ReadSequence().ReadObjectIdentifier();
        Signature = signed.ReadBitString(out _);
        if (list.PeekTag() == Asn1Tag.Integer) list.ReadEncodedValue();
        list.ReadSequence();
        Issuer = ReadName(list);
        if (!IsTime(list.PeekTag())) throw new AsnContentException();
        _issuedAt = list.PeekTag() == Asn1Tag.UtcTime ? list.ReadUtcTime() : list.ReadGeneralizedTime();

        // Skip the optional nextUpdate time.
        while (list.HasData && IsTime(list.PeekTag())) list.ReadEncodedValue();
        if (list.HasData && list.PeekTag() == Asn1Tag.Sequence) ReadEntries(list.ReadSequence());
        if (list.HasData) ReadScope(list.ReadSequence(s_extensionsTag));
    }

    public ReadOnlyMemory<byte> Encoded { get; }

    public string Issuer { get; }

    public byte[] Signature { get; }

    /// <summary>Whether the CRL lists only the changes since a base CRL (§5.2.4).</summary>
    public bool IsDelta => _baseNumber is not null;

    public bool IsEmpty => _entries.Count == 0;

    /// <summary>
    /// Whether this CRL revokes a certificate. An entry either names the certificate's CA itself (in an indirect CRL), or applies to the CA
    /// that issued the CRL. That CA is recognized by its name or else by the CRL's signature, because some tools spell the name
    /// differently.
    /// </summary>
    public bool Contains(ChainLink link) => _entries.Contains(new(link.IssuerName, link.Serial))
        || (_entries.Contains(new(OtherIssuer: null, link.Serial)) && (Issuer == link.IssuerName || IsSignedBy(link.IssuerBytes)));

    public bool IsFrom(X509Certificate2 authority) =>
        s_verifiableAlgorithms.Contains(_algorithm) ? IsSignedBy(authority) : Issuer == authority.SubjectName.Name;

    /// <summary>Whether a delta CRL has its base among the CRLs of its CA, and that base is not outdated (§5.2.4).</summary>
    public bool HasBaseIn(IEnumerable<RevocationList> lists)
    {
        // Some CAs publish a delta under a distribution point of its own. Any partition can then be its base, so all must be current.
        var bases = lists.Where(list => !list.IsDelta).ToList();
        return bases.Exists(HasPartitionOf) ? bases.Where(HasPartitionOf).Any(IsCurrent) : bases.Count > 0 && bases.TrueForAll(IsCurrent);

        bool IsCurrent(RevocationList list) => list._number is null || list._number >= _baseNumber;
    }

    public bool HasPartitionOf(RevocationList other) => _partition.AsSpan().SequenceEqual(other._partition);

    public bool RevokesAllOf(RevocationList other) => _entries.IsSupersetOf(other._entries);

    /// <summary>
    /// Whether this CRL is complete for the other CRL's scope, so that a certificate that it omits is known not to be revoked. It must have
    /// no unknown critical extensions, and either the same scope or that of all the CA's certificates. A delta CRL covers only another
    /// delta (§5.2.4): one of the same base CRL, because deltas are cumulative, or any other if its own base is present.
    /// </summary>
    public bool CoversScopeOf(RevocationList other, bool hasBase)
    {
        if (_hasUnknownExtension) return false;
        if (IsDelta && _baseNumber != other._baseNumber && !(other.IsDelta && hasBase)) return false;
        if (_partition.Length > 0) return HasPartitionOf(other);
        return !_isIndirect && !other._isIndirect;
    }

    /// <summary>
    /// Whether this CRL is at least as recent as the other. It must be strictly newer than a delta CRL, because a base CRL with the same
    /// time can lack the delta's entries.
    /// </summary>
    public bool Follows(RevocationList other) => other.IsDelta ? _issuedAt > other._issuedAt : _issuedAt >= other._issuedAt;

    private static bool IsTime(Asn1Tag tag) => tag == Asn1Tag.UtcTime || tag == Asn1Tag.GeneralizedTime;

    /// <summary>Reads an integer leniently, so that a wrongly padded number does not make the CRL unusable.</summary>
    private static BigInteger ReadNumber(byte[] encoded) =>
        new(new AsnReader(encoded, AsnEncodingRules.BER).PeekContentBytes().Span, isUnsigned: true, isBigEndian: true);

    private static string ReadName(AsnReader reader) => new X500DistinguishedName(reader.ReadEncodedValue().Span).Name;

    /// <summary>Returns the field with a tag from an encoded sequence, or null.</summary>
    private static AsnReader? FindField(byte[] sequence, Asn1Tag tag)
    {
        var fields = new AsnReader(sequence, AsnEncodingRules.BER).ReadSequence();
        while (fields.HasData && fields.PeekTag() != tag) fields.ReadEncodedValue();
        return fields.HasData ? fields : null;
    }

    private bool IsSignedBy(byte[]? issuerBytes)
    {
        if (issuerBytes is null) return false;
        using var issuer = X509CertificateLoader.LoadCertificate(issuerBytes);
        return IsSignedBy(issuer);
    }

    private bool IsSignedBy(X509Certificate2 issuer)
    {
        using var rsa = issuer.GetRSAPublicKey();
        using var ecdsa = issuer.GetECDsaPublicKey();
        return s_hashes.Any(hash =>
            rsa?.VerifyData(_signedBytes.Span, Signature, hash, RSASignaturePadding.Pkcs1)
            ?? ecdsa?.VerifyData(_signedBytes.Span, Signature, hash, DSASignatureFormat.Rfc3279DerSequence)
            ?? false);
    }

    /// <summary>In an indirect CRL, an entry can name the CA of its own certificate and of the following ones (§5.3.3).</summary>
    private void ReadEntries(AsnReader entries)
    {
        string? otherIssuer = null;
        while (entries.HasData)
        {
            var entry = entries.ReadSequence();
            var serial = new BigInteger(entry.ReadIntegerBytes().Span, isUnsigned: true, isBigEndian: true);
            entry.ReadEncodedValue();

            // The value skipped above is the revocation date.
            if (entry.HasData && ReadExtensions(entry, CertificateIssuerId).TryGetValue(CertificateIssuerId, out var names))
            {
                _isIndirect = true;
                var name = FindField(names, s_directoryNameTag) is { } field ? ReadName(field.ReadSequence(s_directoryNameTag)) : Issuer;
                otherIssuer = name == Issuer ? null : name;
            }

            _entries.Add(new(otherIssuer, serial));
        }
    }

    private void ReadScope(AsnReader container)
    {
        var extensions = ReadExtensions(container, NumberId, DeltaIndicatorId, DistributionPointId);
        if (extensions.TryGetValue(NumberId, out var number)) _number = ReadNumber(number);
        if (extensions.TryGetValue(DeltaIndicatorId, out var baseNumber)) _baseNumber = ReadNumber(baseNumber);
        if (!extensions.TryGetValue(DistributionPointId, out var point)) return;
        _partition = point;
        _isIndirect |= FindField(point, s_indirectTag)?.ReadBoolean(s_indirectTag) == true;
    }

    /// <summary>Returns the values of the wanted extensions, and notes whether another one is critical and unknown (§5.2).</summary>
    private Dictionary<string, byte[]> ReadExtensions(AsnReader container, params ReadOnlySpan<string> wantedIds)
    {
        Dictionary<string, byte[]> values = [];
        var extensions = container.ReadSequence();
        while (extensions.HasData)
        {
            var extension = extensions.ReadSequence();
            var id = extension.ReadObjectIdentifier();
            var isCritical = extension.PeekTag() == Asn1Tag.Boolean && extension.ReadBoolean();
            if (wantedIds.Contains(id)) values[id] = extension.ReadOctetString();
            else _hasUnknownExtension |= isCritical && !s_ignorableExtensionIds.Contains(id);
        }

        return values;
    }

    /// <param name="OtherIssuer">The CA of the revoked certificate, or null if that CA has also issued the CRL.</param>
    /// <param name="Serial">The serial number of the revoked certificate.</param>
    private readonly record struct Entry(string? OtherIssuer, BigInteger Serial);
}
