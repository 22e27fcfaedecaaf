using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;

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

    /// <summary>Keeps the password out of <see cref="ToString"/>.</summary>
    [SuppressMessage("Style", "IDE0051", Justification = "The generated ToString calls it.")]
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append(CultureInfo.InvariantCulture, $"Certificate = {Certificate}, Key = {Key}")
            .Append(CultureInfo.InvariantCulture, $", Password = {(Password is null ? "" : "***")}")
            .Append(CultureInfo.InvariantCulture, $", ClientCertificates = {ClientCertificates}, AllowsPlain = {AllowsPlain}")
            .Append(CultureInfo.InvariantCulture, $", Authority = {Authority}");
        return true;
    }
}
