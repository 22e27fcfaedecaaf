using System.Net;
using System.Net.Sockets;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Listening;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Server;

/// <summary>Serves a node to clients on one port: etcd's v3 API over gRPC and JSON, and the health, version and metrics pages.</summary>
public sealed partial class EtcdServer : IAsyncDisposable
{
    // The stream limit per connection is the node's pending-request limit divided by ConnectionsToFill, so that one client cannot
    // exhaust it. MinStreams leaves enough streams for a client that waits for many locks.
    private const int MinStreams = 100;
    private const int ConnectionsToFill = 4;

    // How much unread data is buffered per socket, HTTP/2 connection and HTTP/2 stream. Kestrel's defaults total more than 1 MiB,
    // which is too much for thousands of connections. Values smaller than these would slow down large puts over high-latency links.
    private const int ReadBufferBytes = 64 << 10;
    private const int ConnectionWindowBytes = 256 << 10;
    private const int StreamWindowBytes = 192 << 10;

    // How long calls in progress may continue at shutdown before their connections are closed.
    private static readonly TimeSpan s_drainTime = TimeSpan.FromMilliseconds(300);

    // How long a new connection may take to send its first bytes. Real clients send them immediately, and a silent connection wastes
    // a slot.
    private static readonly TimeSpan s_firstLineTimeout = TimeSpan.FromSeconds(10);

    private readonly KestrelServer _kestrel;
    private readonly SharedPort _port;
    private readonly EtcdApi _api;
    private readonly Lazy<Task> _stop;

    private EtcdServer(KestrelServer kestrel, SharedPort port, EtcdApi api)
    {
        _api = api;
        _kestrel = kestrel;
        _port = port;
        _stop = new Lazy<Task>(DrainAsync);
    }

    /// <summary>The host:port where clients reach this server. If port 0 was requested, it contains the assigned port.</summary>
    public string Address { get; private set; } = "";

    /// <summary>The host:port that serves administrative calls and metrics, or null if <see cref="Address"/> serves them.</summary>
    public string? AdminAddress { get; private set; }

    internal int Connections => _port.Connections;

    internal MemoryBudget Budget => _api.Budget;

    /// <summary>
    /// Starts a server at the node's configured client address. If the node has no client address, the server listens on a free port
    /// on 127.0.0.1 (see <see cref="Address"/>).
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="options">The settings of the node.</param>
    /// <param name="loggers">The logger factory.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The listening server.</returns>
    /// <exception cref="IOException">The address is in use or not on this machine, or a certificate cannot be used.</exception>
    public static Task<EtcdServer> StartAsync(
        IQuorumNode node, NodeOptions options, ILoggerFactory loggers, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(options);
        var self = options.Members.Single(member => member.Name == options.Name);
        var address = self.ClientAddress.Length > 0 ? self.ClientAddress : "127.0.0.1:0";
        return StartAsync(node, address, options.Limits, options.Metrics, options.Server, loggers, TimeProvider.System, cancellationToken);
    }

    /// <summary>Starts a server at the specified address, with default settings.</summary>
    /// <param name="node">The node.</param>
    /// <param name="clientAddress">The host:port to listen on. Port 0 selects a free port (see <see cref="Address"/>).</param>
    /// <param name="limits">Limits for requests.</param>
    /// <param name="loggers">The logger factory.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The listening server.</returns>
    /// <exception cref="ArgumentException">The address is not host:port.</exception>
    /// <exception cref="IOException">The address is in use or not on this machine, or a certificate cannot be used.</exception>
    public static Task<EtcdServer> StartAsync(
        IQuorumNode node, string clientAddress, LimitOptions limits, ILoggerFactory loggers, CancellationToken cancellationToken) =>
        StartAsync(node, clientAddress, limits, new MetricsOptions(), new ServerOptions(), loggers, TimeProvider.System, cancellationToken);

    /// <summary>Checks that a server could start with these settings, without starting one.</summary>
    /// <exception cref="IOException">An address is in use or not on this machine, or a certificate cannot be used.</exception>
    internal static async Task CheckAsync(NodeOptions options)
    {
        var self = options.Members.Single(member => member.Name == options.Name);
        if (self.ClientAddress.Length > 0) await ClientAddress.CheckFreeAsync("client address", self.ClientAddress);
        if (options.Server.AdminAddress is { } admin) await ClientAddress.CheckFreeAsync("admin address", admin);
        var (log, time) = (NullLogger.Instance, TimeProvider.System);
        if (options.Server.Tls is { } tls) _ = new ClientTls(tls, new(log, time), log, time);
    }

    /// <summary>Serves a node with a clock that tests can control.</summary>
    internal static async Task<EtcdServer> StartAsync(
        IQuorumNode node, string clientAddress, LimitOptions limits, MetricsOptions metrics, ServerOptions server, ILoggerFactory loggers,
        TimeProvider time, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(limits);
        ArgumentNullException.ThrowIfNull(metrics);
        ArgumentNullException.ThrowIfNull(loggers);
        var log = loggers.CreateLogger<EtcdServer>();
        var endPoint = await ClientAddress.ResolveAsync(clientAddress, cancellationToken);
        var options = CreateKestrelOptions(limits);
        var clientListener = Listen(options, endPoint);
        var admin = server.AdminAddress is { } address
            ? new AdminAddress(Listen(options, await ClientAddress.ResolveAsync(address, cancellationToken)))
            : null;
        options.Listen(new Http1EndPoint(), listen => listen.Protocols = HttpProtocols.Http1);
        var refusalLog = new RefusedConnectionLog(log, time);
        var tls = server.Tls is null ? null : new ClientTls(server.Tls, refusalLog, log, time);
        var api = new EtcdApi(node, limits, metrics, server, admin, isTls: tls is { AllowsPlain: false }, time, log);
        var sockets = new SocketTransportFactory(Options.Create(CreateSocketOptions()), loggers);
        var maxConnections = ConnectionLimit.Find(limits.PendingRequests, log);
        var port = new SharedPort(sockets, tls, refusalLog, maxConnections, s_firstLineTimeout, TimeProvider.System);
        var kestrel = new KestrelServer(Options.Create(options), port, loggers);
        try
        {
            await kestrel.StartAsync(new HttpApplication(api), cancellationToken);
        }
        catch (Exception cause)
        {
            kestrel.Dispose();
            port.Dispose();
            api.Dispose();
            if (cause is IOException or SocketException)
            {
                throw port.LastBindAddress is { } binding && binding.Equals(admin?.EndPoint)
                    ? ClientAddress.CannotListen("admin address", server.AdminAddress!, cause)
                    : ClientAddress.CannotListen("client address", clientAddress, cause);
            }

            throw;
        }

        api.Instruments.ObserveConnections(() => port.Connections);
        return new EtcdServer(kestrel, port, api)
        {
            Address = clientListener.IPEndPoint!.ToString(), AdminAddress = admin?.EndPoint.ToString(),
        };
    }

    /// <summary>Stops listening, waits briefly for calls in progress, and closes all connections, all within a second.</summary>
    /// <returns>A task that completes when everything is closed.</returns>
    public Task StopAsync() => _stop.Value;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await StopAsync();

    private static KestrelServerOptions CreateKestrelOptions(LimitOptions limits)
    {
        var options = new KestrelServerOptions { AddServerHeader = false, RequestHeaderEncodingSelector = AuthorityEncoding.ForHeader };

        // Message sizes are checked per frame instead, so that clients get a gRPC error rather than Kestrel's HTTP error.
        options.Limits.MaxRequestBodySize = null;
        options.Limits.Http2.MaxStreamsPerConnection = Math.Max(MinStreams, limits.PendingRequests / ConnectionsToFill);
        options.Limits.Http2.InitialConnectionWindowSize = ConnectionWindowBytes;
        options.Limits.Http2.InitialStreamWindowSize = StreamWindowBytes;
        options.Limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(30);
        return options;
    }

    private static SocketTransportOptions CreateSocketOptions() => new()
    {
        MaxReadBufferSize = ReadBufferBytes,

        // Saves one system call per read, at the cost of a 4 KiB buffer for each idle connection.
        WaitForDataBeforeAllocatingBuffer = false,

        // Fewer queues wake fewer threads, which leaves processor time for the actors.
        IOQueueCount = Math.Clamp(Environment.ProcessorCount / 2, 1, 16),
    };

    private static ListenOptions Listen(KestrelServerOptions options, IPEndPoint endPoint)
    {
        ListenOptions? listenOptions = null;
        options.Listen(endPoint, listen =>
        {
            listen.Protocols = HttpProtocols.Http2;
            listenOptions = listen;
        });
        return listenOptions!;
    }

    private async Task DrainAsync()
    {
        using var timeout = new CancellationTokenSource(s_drainTime);
        try
        {
            await _kestrel.StopAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            // Kestrel has closed the remaining connections.
        }

        _kestrel.Dispose();
        _port.Dispose();
        _api.Dispose();
    }
}
