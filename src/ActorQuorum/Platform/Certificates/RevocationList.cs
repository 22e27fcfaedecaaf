using System.Formats.Asn1;
using System.Numerics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Platform.Certificates;

/// <summary>
/// Parses one certificate revocation list (CRL, RFC 5280 §5.1): the certificates that it revokes, and for a delta CRL the base CRL that it
/// needs.
/// </summary>
internal sealed class RevocationList
{
    private const string NumberId = "2.5.29.20";
    private const string DeltaIndicatorId = "2.5.29.27";
    private const string DistributionPointId = "2.5.29.28";
    private const string CertificateIssuerId = "2.5.29.29";

    private static readonly Asn1Tag s_extensionsTag = new(TagClass.ContextSpecific, 0, isConstructed: true);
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
    private readonly byte[] _signature;

    /// <summary>The issuing distribution point (§5.2.5), which limits the CRL to one partition. Otherwise empty.</summary>
    private byte[] _partition = [];

    /// <summary>The CRL number (§5.2.3), if there is one.</summary>
    private BigInteger? _number;

    /// <summary>The number of a delta CRL's base CRL. Otherwise null.</summary>
    private BigInteger? _baseNumber;

    /// <exception cref="AsnContentException">The bytes are not a CRL.</exception>
    public RevocationList(ReadOnlyMemory<byte> encoded)
    {
        Encoded = encoded;
        var signed = new AsnReader(encoded, AsnEncodingRules.BER).ReadSequence();
        _signedBytes = signed.PeekEncodedValue();
        var list = signed.ReadSequence();

        // The outer and the inner sequence both name the signature algorithm. The inner one may begin with a version.
        _algorithm = signed.ReadSequence().ReadObjectIdentifier();
        _signature = signed.ReadBitString(out _);
        if (list.PeekTag() == Asn1Tag.Integer) list.ReadEncodedValue();
        list.ReadSequence();
        Issuer = ReadName(list);
        if (!IsTime(list.PeekTag())) throw new AsnContentException();
        IssuedAt = list.PeekTag() == Asn1Tag.UtcTime ? list.ReadUtcTime() : list.ReadGeneralizedTime();

        // Skip the optional nextUpdate time.
        while (list.HasData && IsTime(list.PeekTag())) list.ReadEncodedValue();
        if (list.HasData && list.PeekTag() == Asn1Tag.Sequence) ReadEntries(list.ReadSequence());
        if (list.HasData) ReadScope(list.ReadSequence(s_extensionsTag));
    }

    public ReadOnlyMemory<byte> Encoded { get; }

    public string Issuer { get; }

    public DateTimeOffset IssuedAt { get; }

    /// <summary>Whether the CRL lists only the changes since a base CRL (§5.2.4).</summary>
    public bool IsDelta => _baseNumber is not null;

    /// <summary>
    /// Whether this CRL revokes a certificate. An entry either names the certificate's CA itself (in an indirect CRL), or applies to the CA
    /// that issued the CRL. That CA is recognized by its name or else by the CRL's signature, because some tools spell the name
    /// differently.
    /// </summary>
    public bool Contains(ChainLink link) => _entries.Contains(new(link.IssuerName, link.Serial))
        || (_entries.Contains(new(OtherIssuer: null, link.Serial)) && (Issuer == link.IssuerName || IsSignedBy(link.IssuerBytes)));

    /// <summary>Whether the CRL has the name of a certificate's CA as its issuer, although that CA's key has not signed it.</summary>
    public bool IsFromNamesakeOfIssuer(ChainLink link) =>
        Issuer == link.IssuerName && link.IssuerBytes is not null && s_verifiableAlgorithms.Contains(_algorithm)
        && !IsSignedBy(link.IssuerBytes);

    /// <summary>Whether each entry of this CRL is also in one of the others.</summary>
    public bool IsCoveredBy(List<RevocationList> others) => _entries.All(entry => others.Exists(other => other._entries.Contains(entry)));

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

    /// <summary>Returns the values of the extensions by their IDs (§5.2).</summary>
    private static Dictionary<string, byte[]> ReadExtensions(AsnReader container)
    {
        Dictionary<string, byte[]> values = [];
        var extensions = container.ReadSequence();
        while (extensions.HasData)
        {
            var extension = extensions.ReadSequence();
            var id = extension.ReadObjectIdentifier();

            // Skip the optional flag "critical". No extension makes a listed certificate valid.
            if (extension.PeekTag() == Asn1Tag.Boolean) extension.ReadBoolean();
            values[id] = extension.ReadOctetString();
        }

        return values;
    }

    private bool HasPartitionOf(RevocationList other) => _partition.AsSpan().SequenceEqual(other._partition);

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
            rsa?.VerifyData(_signedBytes.Span, _signature, hash, RSASignaturePadding.Pkcs1)
            ?? ecdsa?.VerifyData(_signedBytes.Span, _signature, hash, DSASignatureFormat.Rfc3279DerSequence)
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
            if (entry.HasData && ReadExtensions(entry).TryGetValue(CertificateIssuerId, out var names))
            {
                var name = FindField(names, s_directoryNameTag) is { } field ? ReadName(field.ReadSequence(s_directoryNameTag)) : Issuer;
                otherIssuer = name == Issuer ? null : name;
            }

            _entries.Add(new(otherIssuer, serial));
        }
    }

    private void ReadScope(AsnReader container)
    {
        var extensions = ReadExtensions(container);
        if (extensions.TryGetValue(NumberId, out var number)) _number = ReadNumber(number);
        if (extensions.TryGetValue(DeltaIndicatorId, out var baseNumber)) _baseNumber = ReadNumber(baseNumber);
        if (extensions.TryGetValue(DistributionPointId, out var point)) _partition = point;
    }

    /// <param name="OtherIssuer">The CA of the revoked certificate, or null if that CA has also issued the CRL.</param>
    /// <param name="Serial">The serial number of the revoked certificate.</param>
    private readonly record struct Entry(string? OtherIssuer, BigInteger Serial);
}
