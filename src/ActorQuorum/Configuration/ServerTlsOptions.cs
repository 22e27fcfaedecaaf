using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using ActorQuorum.Platform.Certificates;

namespace ActorQuorum.Configuration;

/// <summary>Whether clients must present a certificate.</summary>
public enum ClientCertificates
{
    /// <summary>Clients are not asked for a certificate.</summary>
    Off = 0,

    /// <summary>A client can present a certificate. If it does, the certificate must be valid.</summary>
    Optional,

    /// <summary>Every client must present a valid certificate.</summary>
    Required,
}

/// <summary>TLS settings for client connections (<c>server.tls</c>). The files are reloaded when they change.</summary>
public sealed record ServerTlsOptions
{
    /// <summary>The file with the node's certificate, PEM or PKCS#12 (<c>server.tls.certificate</c>).</summary>
    public required string Certificate { get; init; }

    /// <summary>The PEM file with the private key; null if it is in <see cref="Certificate"/> (<c>server.tls.key</c>).</summary>
    public string? Key { get; init; }

    /// <summary>Decrypts the private key; null if it is not encrypted (<c>server.tls.password</c>).</summary>
    public string? Password { get; init; }

    /// <summary>Whether clients must present a certificate (<c>server.tls.client-certificates</c>).</summary>
    public ClientCertificates ClientCertificates { get; init; }

    /// <summary>
    /// Whether plaintext connections are also accepted, for migrating a running cluster to TLS (<c>server.tls.allow-plain</c>).
    /// </summary>
    public bool AllowsPlain { get; init; }

    /// <summary>The file with the CA certificates used to validate client certificates (<c>server.tls.authority</c>).</summary>
    public string? Authority { get; init; }

    /// <summary>The lowest version of TLS: "1.2", "1.3", or null for the system's policy (<c>server.tls.min-version</c>).</summary>
    public string? MinVersion { get; init; }

    /// <summary>The IANA names of the accepted cipher suites, or none for the system's policy (<c>server.tls.cipher-suites</c>).</summary>
    public IReadOnlyList<string> CipherSuites { get; init; } = [];

    /// <summary>A PEM or DER file that lists revoked client certificates, or null (<c>server.tls.revocation-list</c>).</summary>
    public string? RevocationList { get; init; }

    /// <summary>Limits the client certificates to those with one of these common names (<c>server.tls.allowed-common-names</c>).</summary>
    public IReadOnlyList<string> AllowedCommonNames { get; init; } = [];

    /// <summary>
    /// Limits the client certificates to those that are valid for one of these hosts, or have an allowed common name
    /// (<c>server.tls.allowed-hostnames</c>).
    /// </summary>
    public IReadOnlyList<string> AllowedHostNames { get; init; } = [];

    /// <exception cref="IOException">A setting cannot be enforced.</exception>
    internal PortTlsSettings ToPortSettings() => new()
    {
        Section = "server.tls",
        Handshake = new(MinVersion, CipherSuites, (key, problem) => new IOException($"server.tls.{key} {problem}")),
        Certificate = new("server.tls.certificate", Certificate),
        KeyPath = Key,
        Password = Password,
        Authority = Authority is null ? null : new("server.tls.authority", Authority),
        RevocationList = RevocationList is null ? null : new("server.tls.revocation-list", RevocationList),
        CommonNames = AllowedCommonNames,
        HostNames = AllowedHostNames,
    };

    /// <summary>Keeps the password out of <see cref="ToString"/>.</summary>
    [SuppressMessage("Style", "IDE0051", Justification = "The generated ToString calls it.")]
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append(CultureInfo.InvariantCulture, $"Certificate = {Certificate}, Key = {Key}")
            .Append(CultureInfo.InvariantCulture, $", Password = {(Password is null ? "" : "***")}")
            .Append(CultureInfo.InvariantCulture, $", ClientCertificates = {ClientCertificates}, AllowsPlain = {AllowsPlain}")
            .Append(CultureInfo.InvariantCulture, $", Authority = {Authority}")
            .Append(CultureInfo.InvariantCulture, $", MinVersion = {MinVersion}, RevocationList = {RevocationList}");
        return true;
    }
}
