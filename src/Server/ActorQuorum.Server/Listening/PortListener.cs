using System.Net;
using System.Net.Sockets;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Server.Buffers;
using ActorQuorum.Server.Http;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// Configures and runs a Kestrel server for <see cref="EtcdServer"/>, on which every address accepts both HTTP/1 and HTTP/2 (see
/// <see cref="SharedPort"/>), with limits on connections, streams and buffer memory.
/// </summary>
internal sealed class PortListener : IDisposable
{
    // One connection may open only a quarter (1 / ConnectionsToFill) as many streams as the node allows pending requests, so that a single
    // client cannot take them all. It may always open MinStreams, because each lock wait occupies a stream. See also
    // StreamLimitGuard.
    private const int MinStreams = 100;
    private const int ConnectionsToFill = 4;

    // How much unread data is buffered per HTTP/2 connection and stream. Kestrel's defaults are too much for thousands of
    // connections. Values smaller than these would slow down large puts over high-latency links.
    private const int ConnectionWindowBytes = 256 << 10;
    private const int StreamWindowBytes = 192 << 10;

    // How long a new connection may take to send its first bytes. Real clients send them immediately, and a silent connection wastes
    // a slot.
    private static readonly TimeSpan s_firstLineTimeout = TimeSpan.FromSeconds(10);

    private readonly KestrelServerOptions _options;
    private readonly KestrelServer _kestrel;
    private readonly RejectedConnectionLogger _rejectionLogger;
    private readonly ClientTls? _tls;
    private readonly List<(ListenAddress Address, IPEndPoint EndPoint)> _addresses = [];

    public PortListener(LimitOptions limits, int maxConnections, ClientTls? tls, RejectedConnectionLogger rejectionLogger,
        ILoggerFactory loggers)
    {
        _options = new() { AddServerHeader = false, RequestHeaderEncodingSelector = AuthorityEncoding.ForHeader };

        // Message sizes are checked per frame instead, so that clients get a gRPC error rather than Kestrel's HTTP error.
        _options.Limits.MaxRequestBodySize = null;
        _options.Limits.Http2.MaxStreamsPerConnection = GetMaxStreams(limits);
        _options.Limits.Http2.InitialConnectionWindowSize = ConnectionWindowBytes;
        _options.Limits.Http2.InitialStreamWindowSize = StreamWindowBytes;
        _options.Limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(30);
        var transport = new SocketTransportFactory(Options.Create(Sockets.CreateOptions()), loggers);

        // A connection is charged to the memory budget only once its protocol is known. To bound the memory of the connections that are not
        // charged yet, allow only as many as fit into a quarter of the heap.
        maxConnections = (int)Math.Min(maxConnections, HeapBudget.Process.TotalBytes / 4 / ConnectionBudget.Process.ConnectionBytes);
        _rejectionLogger = rejectionLogger;
        _tls = tls;
        Port = new(transport, tls, rejectionLogger, maxConnections, s_firstLineTimeout, TimeProvider.System);
        _kestrel = new(Options.Create(_options), Port, loggers);
    }

    public ListenSockets Sockets { get; } = new();

    public SharedPort Port { get; }

    /// <summary>
    /// The memory budget for connections. Null for a monitoring port, whose few connections must work even when the budget is exhausted.
    /// </summary>
    public ConnectionBudget? Memory { get; init; } = ConnectionBudget.Process;

    /// <summary>Makes gRPC clients fail over when this member is drained. Null if the port serves no data calls.</summary>
    public GrpcFailover? Failover { get; init; }

    /// <summary>Returns how many concurrent calls an HTTP/2 connection may have.</summary>
    public static int GetMaxStreams(LimitOptions limits) => Math.Max(MinStreams, limits.PendingRequests / ConnectionsToFill);

    /// <summary>Adds an address to listen on. The returned options contain the assigned port once the server has started.</summary>
    public ListenOptions Add((ListenAddress Address, IPEndPoint EndPoint) resolved)
    {
        _addresses.Add(resolved);
        ListenOptions? listener = null;
        _options.Listen(resolved.EndPoint, listen => (listen.Protocols, listener) = (HttpProtocols.Http2, listen));
        listener!.Use(next => connection => ServeAsync(connection, next));
        if (Failover is { } failover) listener.Use(next => connection => failover.ServeAsync(connection, next));
        return listener;
    }

    /// <exception cref="IOException">An address is in use or not on this machine.</exception>
    public async Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull
    {
        if (_addresses.Count == 0) return;

        // A placeholder endpoint that receives the HTTP/1 connections of all addresses.
        _options.Listen(new Http1EndPoint(), listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            listen.Use(next => connection => ServeAsync(connection, next));
        });
        try
        {
            await _kestrel.StartAsync(application, cancellationToken);
        }
        catch (Exception cause) when (cause is IOException or SocketException
            && _addresses.Find(entry => ReferenceEquals(entry.EndPoint, Port.LastBindAddress)).Address is { } failed)
        {
            throw failed.CannotListen(cause);
        }
    }

    /// <summary>Closes each connection when its calls have ended. HTTP/2 clients get a GOAWAY frame first.</summary>
    /// <param name="abortToken">Aborts the remaining connections.</param>
    public async Task CloseAsync(CancellationToken abortToken)
    {
        try
        {
            await _kestrel.StopAsync(abortToken);
        }
        catch (OperationCanceledException)
        {
            // Kestrel has closed the remaining connections.
        }
    }

    public void Dispose()
    {
        _kestrel.Dispose();
        Port.Dispose();
        _tls?.Dispose();
    }

    private async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        // Admit the connection to the memory budget. The callback runs if the budget later evicts it.
        using var memory = Memory?.TryOpen(bufferBytes =>
        {
            _rejectionLogger.Add(connection, "buffers",
                $"it had {bufferBytes >> 10} KiB of unread data, and other connections needed the memory");
            connection.Abort(new(ConnectionMemory.EvictionReason));
        });
        if (Memory is not null && memory is null)
        {
            _rejectionLogger.Add(
                connection, "memory",
                "the memory for connections is exhausted: let clients share connections, or give the process more memory");
            return;
        }

        if (memory is not null)
        {
            connection.Features.Set<IMemoryPoolFeature>(memory);
            connection.Transport = new BulkOutput(connection.Transport, memory);
        }

        await next(connection);
    }
}
