namespace ActorQuorum.Client;

/// <summary>Settings of a <see cref="QuorumClient"/>.</summary>
public sealed record QuorumClientOptions
{
    /// <summary>
    /// The nodes' client addresses, in the order in which they are tried: <c>host:port</c>, or <c>https://host:port</c> for TLS.
    /// </summary>
    public required IReadOnlyList<string> Endpoints { get; init; }

    /// <summary>The user to log in as, or null.</summary>
    public string? User { get; init; }

    /// <summary>The password of the user.</summary>
    public string? Password { get; init; }

    /// <summary>
    /// A PEM file with the certificate authority that signed the nodes' certificates, or null to use the system trust store.
    /// </summary>
    public string? AuthorityFile { get; init; }

    /// <summary>A PEM file with the certificate of this client, or null.</summary>
    public string? CertificateFile { get; init; }

    /// <summary>A PEM file with the private key of the certificate; null if the key is in <see cref="CertificateFile"/>.</summary>
    public string? KeyFile { get; init; }

    /// <summary>The timeout for a request, including retries on other nodes. The default is 10 seconds.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);
}
