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
    /// A separate host:port for administrative calls and metrics (<c>server.admin-address</c>). If it is set, the client address rejects
    /// those calls. If it is null, the client address serves them.
    /// </summary>
    public string? AdminAddress { get; init; }

    /// <summary>
    /// Whether the node serves other machines without authentication or required client certificates (<c>server.insecure</c>). Anyone who
    /// can reach the client port can then read, change and delete all keys.
    /// </summary>
    public bool IsInsecure { get; init; }

    /// <summary>
    /// Whether other machines may make administrative calls while the cluster has no users (<c>server.remote-administration</c>).
    /// </summary>
    public bool AllowsRemoteAdministration { get; init; }

    /// <summary>
    /// The maximum number of comparisons, and of operations per branch, in a client's transaction (<c>server.max-txn-ops</c>).
    /// </summary>
    public int MaxTxnOperations { get; init; } = 128;

    /// <summary>How often an idle watch gets a progress notification, if it has requested them (<c>server.progress-interval</c>).</summary>
    public TimeSpan ProgressInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How long a login token lasts without use (<c>server.token-idle-time</c>).</summary>
    public TimeSpan TokenIdleTime { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long a login token lasts even in use, or null for no limit (<c>server.token-max-age</c>).</summary>
    public TimeSpan? TokenMaxAge { get; init; }

    /// <summary>Requests that take at least this long are logged. Null turns this off (<c>server.slow-request-time</c>).</summary>
    public TimeSpan? SlowRequestTime { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Requests are logged if they or their responses reach this size. Null turns this off (<c>server.large-request-size</c>).
    /// </summary>
    public long? LargeRequestBytes { get; init; } = 16 << 20;

    /// <summary>TLS for the client and admin addresses, or null for plaintext connections (<c>server.tls</c>).</summary>
    public ServerTlsOptions? Tls { get; init; }
}
