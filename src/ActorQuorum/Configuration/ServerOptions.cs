namespace ActorQuorum.Configuration;

/// <summary>Settings for the client-facing server (<c>server</c>).</summary>
public sealed record ServerOptions
{
    /// <summary>
    /// The addresses (host:port) on which the server listens for clients (<c>server.listen</c>). If there are none, it listens on the
    /// member's client address, which is always the one that clients are given.
    /// </summary>
    public IReadOnlyList<string> ListenAddresses { get; init; } = [];

    /// <summary>
    /// More addresses (host:port) that serve only the health, version and metrics pages, without TLS (<c>server.monitoring-listen</c>).
    /// </summary>
    public IReadOnlyList<string> MonitoringAddresses { get; init; } = [];

    /// <summary>
    /// Additional host names that the node accepts in HTTP requests (<c>server.allowed-hosts</c>). <c>*</c> allows all names.
    /// </summary>
    public IReadOnlyList<string> AllowedHosts { get; init; } = [];

    /// <summary>
    /// A separate host:port for administrative calls and metrics (<c>server.admin-address</c>). If it is set, the client address
    /// refuses those calls. If it is null, the client address serves them.
    /// </summary>
    public string? AdminAddress { get; init; }

    /// <summary>TLS for the client and admin addresses, or null for plaintext connections (<c>server.tls</c>).</summary>
    public ServerTlsOptions? Tls { get; init; }
}
