using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Telemetry;
using ActorQuorum.Client.Transport;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Client;

/// <summary>
/// A client for applications that use a cluster without embedding a node. Create one client and share it across the application.
/// </summary>
/// <remarks>
/// The client fails over between nodes automatically. It retries each write until <see cref="QuorumClientOptions.RequestTimeout"/>, and the
/// cluster applies the write at most once (docs/reference/client-failover.md).
/// </remarks>
public sealed class QuorumClient : IDisposable
{
    /// <summary>The name of the client's <c>ActivitySource</c> and of its <c>Meter</c>, for OpenTelemetry.</summary>
    public const string TelemetryName = TracedGateway.Name;

    private readonly Session _session;

    /// <summary>Creates a client, which connects on the first request.</summary>
    /// <param name="endpoints">The nodes' client addresses: <c>host:port</c>, or <c>https://host:port</c> for TLS.</param>
    /// <exception cref="ArgumentException">An address is invalid, or there is none.</exception>
    public QuorumClient(params string[] endpoints)
        : this(new QuorumClientOptions { Endpoints = endpoints })
    {
    }

    /// <summary>Creates a client, which connects on the first request.</summary>
    /// <param name="options">The settings.</param>
    /// <exception cref="ArgumentException">An address or a certificate is invalid, or there is no address.</exception>
    public QuorumClient(QuorumClientOptions options)
        : this(options, channels: null)
    {
    }

    internal QuorumClient(QuorumClientOptions options, ChannelFactory? channels, Func<IStoreGateway, IStoreGateway>? decorate = null)
    {
        ArgumentNullException.ThrowIfNull(options);

        // Inside the TestKit's simulation, connect to the simulated cluster instead of the network.
        if (channels is null && options.Endpoints.Count > 0 && SchedulingContext.Ambient is IClientNetwork network)
        {
            options = network.Redirect(options);
            channels = network.Open;
            decorate = network.Decorate;
        }

        string[] addresses = [.. options.Endpoints.SelectMany(EndpointAddress.Split).Select(ParseAddress).Distinct()];
        if (addresses.Length == 0)
            throw new ArgumentException("A client needs at least one endpoint, such as 127.0.0.1:2391.", nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.RequestTimeout, TimeSpan.Zero, nameof(options));
        var tls = TlsClient.Read(options.AuthorityFile, options.CertificateFile, options.KeyFile, TlsSettingNames.Default);
        var login = options.User is { } user
            ? new Login(user, options.Password ?? "", Scheduler.Time) { ReadOptions = options.ReadAgain }
            : null;
        var source = options.ReadAgain is { } read ? new EndpointSource(read, Open) : null;
        _session = new([.. addresses.Select(Open)], options.PrefersLeader, options.Home, source);
        IStoreGateway gateway = new TracedGateway(new ClientGateway(_session, options.RequestTimeout), _session);
        Gateway = decorate?.Invoke(gateway) ?? gateway;
        Store = new(Gateway);
        Leases = new(Gateway);

        Endpoint Open(string address) => new(address, login, tls, channels: channels);
    }

    /// <summary>The key-value store of the cluster.</summary>
    public QuorumStore Store { get; }

    /// <summary>The leases of the cluster.</summary>
    public QuorumLeases Leases { get; }

    /// <summary>
    /// The connection state, as observed by the latest requests and watches. It does not change while the client is idle.
    /// </summary>
    public QuorumClientState State => _session.State;

    internal IStoreGateway Gateway { get; }

    /// <inheritdoc cref="QuorumStore.EnqueueAsync"/>
    /// <remarks>While authentication is enabled, only root may call a processor.</remarks>
    public Task<Bytes> EnqueueAsync(string name, Bytes payload = default, CancellationToken cancellationToken = default) =>
        Store.EnqueueAsync(name, payload, cancellationToken);

    /// <summary>
    /// Closes the connections. Requests in progress fail with <see cref="QuorumError.Stopped"/>, although a write may still take effect.
    /// </summary>
    public void Dispose() => _session.Dispose();

    /// <summary>
    /// Returns a store for health checks, which shares this client's connections but has its own timeout and creates no tracing spans.
    /// </summary>
    internal QuorumStore OpenProbe(TimeSpan timeout) => new(new ClientGateway(_session, timeout));

    private static string ParseAddress(string endpoint) => EndpointAddress.Parse(endpoint)
        ?? throw new ArgumentException(
            $"'{EndpointAddress.HideSecrets(endpoint)}' is not an endpoint: use host:port, such as 127.0.0.1:2391, or https://host:port. "
            + "A login belongs in User and Password, and a connection string in QuorumClientOptions.Parse.",
            nameof(endpoint));
}
