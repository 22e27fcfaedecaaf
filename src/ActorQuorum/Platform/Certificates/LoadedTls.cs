using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Tls;

namespace ActorQuorum.Platform.Certificates;

/// <summary>
/// An immutable snapshot of a port's TLS material: its certificate, trusted CAs and certificate revocation lists (CRLs), with their expiry
/// times and any inconsistencies. <see cref="PortTls"/> creates a new one whenever a file is reloaded.
/// </summary>
internal sealed class LoadedTls
{
    private readonly PortTlsSettings _settings;

    /// <summary>
    /// Whether it is a fault if this node's own certificate has no allowed name. A node's list may deliberately name only the other
    /// members, so this becomes true only after one of the node's own certificates has matched the list.
    /// </summary>
    private readonly bool _requiresOwnNameAllowed;

    /// <summary>
    /// Combines the loaded files. <paramref name="previous"/> is the snapshot being replaced, and <paramref name="saved"/> has the CRLs
    /// that an earlier process enforced.
    /// </summary>
    public LoadedTls(
        PortTlsSettings settings, SslStreamCertificateContext certificate, X509Certificate2Collection authorities,
        RevokedCertificates? lists, LoadedTls? previous, RevokedCertificates? saved = null)
    {
        _settings = settings;
        Certificate = certificate;
        Authorities = authorities;
        X509Certificate2[] signers = [.. authorities, .. certificate.IntermediateCertificates];
        var foreignIssuer = lists?.FindForeignIssuer(signers);
        var earlier = lists?.KeepEarlier((previous?.RevocationLists ?? []).Append(saved).OfType<RevokedCertificates>(), signers);
        RevocationLists = [.. new[] { lists, earlier }.OfType<RevokedCertificates>()];

        Rules = new(settings.Section, RevocationLists, settings.CommonNames, settings.HostNames);
        _requiresOwnNameAllowed = previous is { _requiresOwnNameAllowed: true } || Rules.IsAllowed(certificate.TargetCertificate);
        Expirations = [.. ListExpirations()];
        Faults = [.. FindFaults(foreignIssuer, lists?.FindDeltaWithoutBase(signers), lists?.FindOutdatedIssuer(earlier!, signers))];
    }

    public SslStreamCertificateContext Certificate { get; }

    public X509Certificate2Collection Authorities { get; }

    public HandshakeRules Handshake => _settings.Handshake;

    /// <summary>The CRLs in the file, plus the earlier CRLs that revoke further certificates, because a revocation is permanent.</summary>
    public IReadOnlyList<RevokedCertificates> RevocationLists { get; }

    public CertificateRules Rules { get; }

    public IReadOnlyList<CertificateExpiration> Expirations { get; }

    /// <summary>The ways in which the files and the settings contradict each other.</summary>
    public IReadOnlyList<TlsFault> Faults { get; }

    /// <summary>
    /// Validates another member's certificate. A trusted CA must have signed it, directly or through intermediate certificates that the
    /// peer presented.
    /// </summary>
    public CertificateVerdict ValidateMember(X509Certificate? certificate, X509Chain? presentedChain)
    {
        if (certificate is not X509Certificate2 member) return new("it presented no certificate");

        // For an inbound connection, SslStream requires only the clientAuth extended key usage, which user certificates also have.
        // Build a separate chain that requires serverAuth, so that a user cannot pose as a member.
        using var chain = CertificateFile.CreateServerChain(Authorities, presentedChain?.ChainPolicy.ExtraStore);
        if (chain.BuildToAnchor(member)) return new(Rules.Check(member, chain)) { Chain = ChainLink.ListAll(member, chain) };
        return new(CertificateFile.Explain(
            member, chain, "it presented a user certificate instead of a member certificate",
            "its certificate is not signed by this cluster's CA"));
    }

    private IEnumerable<CertificateExpiration> ListExpirations()
    {
        yield return new(_settings.Certificate, ExpirySchedule.Of(Certificate), IsAuthority: false);
        if (_settings.Authority is not { } file) yield break;

        // During a CA rotation the file has two CAs. Report the one that signed the node's certificate.
        var issuers = Certificate.IntermediateCertificates.Append(Certificate.TargetCertificate).Select(link => link.Issuer).ToList();
        var inUse = Authorities.MaxBy(authority => (issuers.Contains(authority.Subject), authority.NotAfter))!;
        yield return new(file, ExpirySchedule.Of(inUse), IsAuthority: true);
    }

    /// <summary>
    /// Lists the faults. Each argument names the issuer of a problematic CRL, or is null: a CRL from an untrusted CA, a delta CRL without
    /// its base, and a CRL that is newer than the file.
    /// </summary>
    private IEnumerable<TlsFault> FindFaults(string? foreignIssuer, string? deltaIssuer, string? outdatedIssuer)
    {
        var file = _settings.Certificate;
        if (foreignIssuer is not null && _settings is { RevocationList: { } list, Authority: { } authority })
        {
            yield return new(
                $"{list.Name} has a CRL from \"{foreignIssuer}\", which no CA in {authority.Name} has signed. "
                + "If this CRL has replaced the correct one, only nodes that had already loaded the correct CRL still enforce it.",
                $"Replace {list.Path} with the CRL of a trusted CA. If an intermediate CA issued the CRL, "
                + $"add that CA's certificate to {authority.Path}.");
        }
        else if (deltaIssuer is not null && _settings.RevocationList is { } delta)
        {
            yield return new(
                $"{delta.Name} has a delta CRL from \"{deltaIssuer}\" without its base CRL. "
                + "Only nodes that had already loaded the base CRL still enforce it.",
                $"Add that CA's newest complete CRL to {delta.Path}.");
        }
        else if (outdatedIssuer is not null && _settings.RevocationList is { } incomplete)
        {
            yield return new(
                $"{incomplete.Name} no longer has the newest CRL from \"{outdatedIssuer}\". "
                + "Only nodes that had already loaded that CRL still enforce it.",
                $"Put the newest CRLs of all CAs into {incomplete.Path}, including every partition.");
        }

        if (!Handshake.SupportsKeyOf(Certificate.TargetCertificate))
        {
            yield return new(
                $"{_settings.Section}.cipher-suites has no TLS 1.2 suite that matches the key of {file.Name}.",
                "Add a suite with ECDSA for an EC key, or with RSA for an RSA key. Then restart the node.");
        }

        if (_settings.PeerHost is { } host && FindOwnRejection(host) is { } rejection)
        {
            yield return new(
                $"Other members will reject {file.Name}, because it {rejection}.",
                $"Replace {file.Path} and its key with a member certificate for {host}, issued by a CA in {_settings.Authority!.Path}. "
                + "The CA file must contain the cluster's CA certificate.");
        }
    }

    /// <summary>
    /// Returns why the other members would reject this node's certificate, assuming that they have the same settings, or null.
    /// </summary>
    private string? FindOwnRejection(string host)
    {
        var own = Certificate.TargetCertificate;
        using var chain = CertificateFile.CreateServerChain(Authorities, [.. Certificate.IntermediateCertificates]);

        // The result is cached, so it must not depend on the current time.
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        if (!chain.BuildToAnchor(own)) return $"is not a member certificate from a CA in {_settings.Authority!.Name}";
        if (Rules.CheckRevocation(ChainLink.ListAll(own, chain)) is not null) return "is revoked";
        if (_requiresOwnNameAllowed && !Rules.IsAllowed(own))
            return $"has no name from {_settings.Section}.allowed-common-names or allowed-hostnames";
        var canBeDialled = Uri.CheckHostName(host) != UriHostNameType.Unknown && !new HostAndPort(host, 0).HasWildcard;
        return canBeDialled && !own.IsValidFor(host) ? $"is not valid for {host}" : null;
    }
}

/// <summary>When the certificate or CA certificate in a configured file expires.</summary>
internal sealed record CertificateExpiration(FileSetting File, ExpirySchedule Expiry, bool IsAuthority)
{
    public DateTimeOffset Time => Expiry.Time;
}

/// <summary>A problem with a port's TLS files, and its remedy, for the operator.</summary>
internal sealed record TlsFault(string Description, string Remedy);

/// <summary>The result of validating a peer's certificate.</summary>
/// <param name="Rejection">Why the certificate is rejected, or null if it is accepted.</param>
internal sealed record CertificateVerdict(string? Rejection)
{
    public ChainLink[] Chain { get; init; } = [];
}
