using ActorQuorum.Configuration;
using ActorQuorum.Node;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Listening;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Server;

/// <summary>Serves a node to clients on one port: etcd's v3 API over gRPC and JSON, and the health, version and metrics pages.</summary>
/// <remarks>
/// Clients on other machines are served only if authentication is enabled, client certificates are required, or
/// <see cref="ServerOptions.IsInsecure"/> is set. A node whose server listens on the network with none of these is not ready.
/// </remarks>
public sealed class EtcdServer : IAsyncDisposable
{
    // Probes and scrapers need few connections.
    private const int MaxMonitoringConnections = 64;

    private readonly SharedPort _port;
    private readonly EtcdApi _api;
    private readonly ServerShutdown _shutdown;

    private EtcdServer(SharedPort port, EtcdApi api, ServerShutdown shutdown) => (_port, _api, _shutdown) = (port, api, shutdown);

    /// <summary>The first host:port on which this server listens. If port 0 was requested, it contains the assigned port.</summary>
    public string Address => Addresses[0];

    /// <summary>The host:port that serves administrative calls and metrics, or null if <see cref="Address"/> serves them.</summary>
    public string? AdminAddress { get; private set; }

    internal IReadOnlyList<string> Addresses { get; private init; } = [];

    internal IReadOnlyList<string> MonitoringAddresses { get; private init; } = [];

    internal int Connections => _port.Connections;

    internal MemoryBudget Budget => _api.Budget;

    /// <summary>
    /// Starts a server at the addresses in <see cref="ServerOptions.ListenAddresses"/>, or else at the node's client address. If there is
    /// neither, the server listens on a free port on 127.0.0.1 (see <see cref="Address"/>).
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
        return StartAsync(
            node, GetClientAddresses(options), options.Limits, options.Metrics, options.Server, loggers, TimeProvider.System,
            cancellationToken);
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
        StartAsync(
            node, ListenAddress.ForClients("NAME", clientAddress, listen: []), limits, new MetricsOptions(), new ServerOptions(), loggers,
            TimeProvider.System, cancellationToken);

    /// <summary>Checks that a server could start with these settings, without starting one.</summary>
    /// <exception cref="IOException">An address is in use or not on this machine, or a certificate cannot be used.</exception>
    internal static async Task CheckAsync(NodeOptions options, ILoggerFactory loggers, CancellationToken cancellationToken)
    {
        var log = loggers.CreateLogger<EtcdServer>();
        IEnumerable<ListenAddress> addresses =
            [.. GetClientAddresses(options), .. options.Server.MonitoringAddresses.Select(ListenAddress.ForMonitoring)];
        if (options.Server.AdminAddress is { } admin) addresses = addresses.Append(ListenAddress.ForAdmin(admin));
        foreach (var address in addresses) address.CheckFree(await address.ResolveAsync(log, cancellationToken));
        CheckCertificates(options);
    }

    /// <exception cref="IOException">A certificate cannot be used.</exception>
    internal static void CheckCertificates(NodeOptions options)
    {
        var time = TimeProvider.System;
        if (options.Server.Tls is { } tls) new ClientTls(tls, new(NullLogger.Instance, time), NullLogger.Instance, time).Dispose();
    }

    /// <summary>
    /// Stops listening, tells clients to move to another member, cancels watches and other streams, and lets the remaining calls finish.
    /// Call this before you stop the node, so that no write fails.
    /// </summary>
    /// <remarks>
    /// This takes at most three seconds, and returns early if the cluster has no quorum. Call <see cref="StopAsync"/> afterwards.
    /// </remarks>
    /// <param name="cancellationToken">Stops the wait, without throwing an exception.</param>
    /// <returns>A task that completes when the clients have closed their connections, or the wait has ended.</returns>
    public Task DrainAsync(CancellationToken cancellationToken = default) => _shutdown.DrainAsync(cancellationToken);

    /// <summary>Stops listening, waits briefly for calls in progress, and closes all connections, all within a second.</summary>
    /// <returns>A task that completes when everything is closed.</returns>
    public Task StopAsync() => _shutdown.StopAsync();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await StopAsync();

    private static IReadOnlyList<ListenAddress> GetClientAddresses(NodeOptions options)
    {
        var client = options.Members.Single(member => member.Name == options.Name).ClientAddress;
        return ListenAddress.ForClients(options.Name, client.Length > 0 ? client : "127.0.0.1:0", options.Server.ListenAddresses);
    }

    /// <summary>Serves a node with a clock that tests can control.</summary>
    internal static async Task<EtcdServer> StartAsync(
        IQuorumNode node, IReadOnlyList<ListenAddress> addresses, LimitOptions limits, MetricsOptions metrics, ServerOptions server,
        ILoggerFactory loggers, TimeProvider time, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(limits);
        ArgumentNullException.ThrowIfNull(metrics);
        ArgumentNullException.ThrowIfNull(loggers);
        var log = loggers.CreateLogger<EtcdServer>();
        var resolved = await ListenAddress.ResolveAllAsync(addresses, log, cancellationToken);
        var adminAddresses = await ListenAddress.ResolveAllAsync(
            server.AdminAddress is { } text ? [ListenAddress.ForAdmin(text)] : [], log, cancellationToken);
        var monitoringAddresses = await ListenAddress.ResolveAllAsync(
            server.MonitoringAddresses.Select(ListenAddress.ForMonitoring), log, cancellationToken);
        var rejectionLogger = new RejectedConnectionLogger(log, time);
        var tls = server.Tls is null ? null : new ClientTls(server.Tls, rejectionLogger, log, time) { Node = IServedNode.Of(node) };
        if (tls?.Node?.Certificates?.DataDirectory is { } directory) tls.Files.PersistRevocationListsIn(directory);
        var maxConnections = ConnectionLimit.Find(limits.PendingRequests, FileDescriptorBudget.Process, log);
        var remote = new RemoteAccess(node, server, resolved.Select(address => address.EndPoint));
        var failover = new GrpcFailover(IServedNode.Of(node), remote, rejectionLogger, time);
        var clients = new PortListener(limits, maxConnections, tls, rejectionLogger, loggers) { Failover = failover };
        var monitoring = new PortListener(limits, MaxMonitoringConnections, tls: null, rejectionLogger, loggers) { Memory = null };
        var (listeners, monitors) = (resolved.ConvertAll(clients.Add), monitoringAddresses.ConvertAll(monitoring.Add));
        var admin = adminAddresses is [var adminAddress] ? new AdminAddress(clients.Add(adminAddress)) : null;
        remote.IsAdminAddress = admin is null ? null : admin.Matches;
        var streams = new StreamLimitGuard(PortListener.GetMaxStreams(limits), clients.Port.MaxConnections, log, time);
        var api = new EtcdApi(
            node, limits, metrics, server, admin, remote, isTls: tls is { AllowsPlain: false }, streams, time, log, loggers);
        try
        {
            await monitoring.StartAsync(new HttpApplication(api, api.HandleMonitoringAsync), cancellationToken);
            RequestDelegate serve = api.HandleAsync;
            var guarded = tls is null ? serve : context => MemberAccess.FilterAsync(context, serve);
            var application = new HttpApplication(api, context => failover.FilterAsync(context, guarded));
            await clients.StartAsync(application, cancellationToken);
        }
        catch
        {
            clients.Dispose();
            monitoring.Dispose();
            api.Dispose();
            throw;
        }

        tls?.Node?.Certificates?.Clients = tls.Files;
        api.Instruments.ObserveConnections(() => clients.Port.Connections);
        return new EtcdServer(clients.Port, api, new(node, clients, monitoring, api))
        {
            Addresses = listeners.ConvertAll(listener => listener.IPEndPoint!.ToString()), AdminAddress = admin?.EndPoint.ToString(),
            MonitoringAddresses = monitors.ConvertAll(listener => listener.IPEndPoint!.ToString()),
        };
    }
}
