using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Threads;
using Microsoft.AspNetCore.Connections;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// Serves gRPC and HTTP/1 on one port. Without TLS there is no protocol negotiation, so a Kestrel endpoint supports only one of
/// the two. This transport therefore peeks at the first bytes of each connection, and passes it to the HTTP/2 endpoint or to
/// <see cref="Http1EndPoint"/>. With TLS, it performs the handshake and uses the negotiated protocol.
/// </summary>
/// <remarks>
/// At the connection limit, a new connection evicts the oldest of the <see cref="SilentConnections"/>. If no connection is silent,
/// the new connection is closed.
/// </remarks>
internal sealed class SharedPort(
    IConnectionListenerFactory sockets, ClientTls? tls, RejectedConnectionLogger rejectionLogger, int maxConnections,
    TimeSpan firstLineTimeout, TimeProvider time)
    : IConnectionListenerFactory, IDisposable
{
    // A slot is a permit to hold one socket. There are this many slots beyond maxConnections, so that a new connection can be accepted and
    // then evict a silent one. Each listener adds one more slot, which it holds while it waits for a connection.
    private const int SpareSlots = 1;

    private static readonly TimeSpan s_outOfMemoryDelay = TimeSpan.FromMilliseconds(100);

    private readonly Channel<ConnectionContext> _http1 = Channel.CreateUnbounded<ConnectionContext>();
    private readonly Channel<ConnectionContext> _http2 =
        Channel.CreateUnbounded<ConnectionContext>(new() { AllowSynchronousContinuations = true });
    private readonly SilentConnections _silent = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _slots = new(maxConnections + SpareSlots);
    private readonly List<IConnectionListener> _listeners = [];
    private volatile bool _isDraining;
    private int _connections;

    public FileDescriptorBudget Descriptors { get; init; } = FileDescriptorBudget.Process;

    public int MaxConnections => maxConnections;

    public int Connections => Volatile.Read(ref _connections);

    /// <summary>The address of the most recent bind attempt, for error messages.</summary>
    public EndPoint? LastBindAddress { get; private set; }

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        if (endpoint is Http1EndPoint)
        {
            return new ChannelConnectionListener(endpoint, _http1, () => ValueTask.CompletedTask, () => ValueTask.CompletedTask);
        }

        LastBindAddress = endpoint;
        var listener = await sockets.BindAsync(endpoint, cancellationToken);
        _listeners.Add(listener);
        _slots.Release();
        var acceptLoop = AcceptLoopAsync(listener);
        return new ChannelConnectionListener(listener.EndPoint, _http2, UnbindAsync, listener.DisposeAsync);

        async ValueTask UnbindAsync()
        {
            await _stopping.CancelAsync();
            await listener.UnbindAsync(CancellationToken.None);
            await acceptLoop;
        }
    }

    /// <summary>Closes the listening sockets. Connections that were accepted are still served.</summary>
    public async Task StopAcceptingAsync()
    {
        _isDraining = true;
        foreach (var listener in _listeners) await listener.UnbindAsync();
    }

    public void Dispose()
    {
        _stopping.Dispose();
        _slots.Dispose();
    }

    private async Task AcceptLoopAsync(IConnectionListener listener)
    {
        Exception? failure = null;
        try
        {
            while (await AcceptAsync(listener) is { } connection)
            {
                // An accept can complete on the thread that polls all sockets, which must not wait for the system calls below.
                await PollingThread.LeaveAsync();
                Descriptors.AddConnection();

                // Refresh the number of open file descriptors.
                Descriptors.Count();
                var hasDescriptors = Descriptors.AvailableForClients >= 0 || Connections < ConnectionLimit.MinConnections;

                // Closing a silent connection frees a descriptor. At the connection limit, DispatchAsync closes one anyway.
                var isAtLimit = Connections >= maxConnections;
                if (hasDescriptors || isAtLimit || _silent.TryCloseOldest())
                {
                    _ = DispatchAsync(connection);
                    continue;
                }

                // Await the close, so that the descriptor is free before the next connection is accepted.
                rejectionLogger.Add(
                    connection, "descriptors", "the process has too few file descriptors left: raise the limit (ulimit -n)");
                await RejectAsync(connection);
            }
        }
        catch (OperationCanceledException)
        {
            // The server stopped while waiting for a free slot.
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            // The socket no longer listens. Both endpoints get the error and log it.
            failure = _stopping.IsCancellationRequested ? null : e;
        }

        // During a graceful shutdown, leave the channels open for the connections that were already accepted.
        if (_isDraining) return;
        _http1.Writer.TryComplete(failure);
        _http2.Writer.TryComplete(failure);
    }

    /// <summary>
    /// Waits for a free slot before accepting a connection. Otherwise a flood of connections could exhaust the file descriptors,
    /// because closing a connection takes longer than accepting one.
    /// </summary>
    private async ValueTask<ConnectionContext?> AcceptAsync(IConnectionListener listener)
    {
        while (true)
        {
            await _slots.WaitAsync(_stopping.Token);
            try
            {
                return await listener.AcceptAsync();
            }
            catch (OutOfMemoryException)
            {
                // The shortage may be temporary, so try again.
                _slots.Release();
                await Task.Delay(s_outOfMemoryDelay, time, _stopping.Token);
            }
        }
    }

    private async Task DispatchAsync(ConnectionContext connection)
    {
        var isAccepted = false;
        var (closed, input) = (connection.ConnectionClosed, connection.Transport.Input);
        try
        {
            if (TryAdmit(connection) && await OpenAsync(connection) is (var opened, var isHttp2))
            {
                connection = opened;
                isAccepted = isHttp2
                    ? _http2.Writer.TryWrite(new GracefulConnection(opened, input, () => _isDraining))
                    : _http1.Writer.TryWrite(opened);
            }
        }
        finally
        {
            if (isAccepted) closed.UnsafeRegister(static port => ((SharedPort)port!).ReleaseSlot(), this);
            else await RejectAsync(connection);
        }
    }

    /// <summary>Closes the socket, and only then releases its slot. The socket can stay open after the client has disconnected.</summary>
    private async Task RejectAsync(ConnectionContext connection)
    {
        try
        {
            // Dispose instead of aborting, because an error response may still be in transit.
            await connection.DisposeAsync();
        }
        finally
        {
            ReleaseSlot();
        }
    }

    private bool TryAdmit(ConnectionContext connection)
    {
        var isWithinLimit = Interlocked.Increment(ref _connections) <= maxConnections;
        connection.ConnectionClosed.UnsafeRegister(static port => Interlocked.Decrement(ref ((SharedPort)port!)._connections), this);
        return isWithinLimit || _silent.TryCloseOldest();
    }

    private void ReleaseSlot()
    {
        Descriptors.RemoveConnection();
        try
        {
            _slots.Release();
        }
        catch (ObjectDisposedException)
        {
            // The server has stopped.
        }
    }

    private bool Supports(ClientProtocol protocol) => protocol == ClientProtocol.Tls ? tls is not null : tls?.AllowsPlain ?? true;

    /// <summary>Detects the protocol of a connection. Returns null if the connection must be closed.</summary>
    private async ValueTask<(ConnectionContext Connection, bool IsHttp2)?> OpenAsync(ConnectionContext connection)
    {
        using var deadline = new CancellationTokenSource(firstLineTimeout, time);
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, _stopping.Token);
        var silent = _silent.Add(connection);
        try
        {
            var protocol = await ProtocolDetector.DetectAsync(connection.Transport.Input, cancellation.Token);
            if (protocol is null)
            {
                return null;
            }

            if (Supports(protocol.Value))
            {
                if (protocol != ClientProtocol.Tls) return (connection, protocol == ClientProtocol.Http2);
                return await tls!.HandshakeAsync(connection, cancellation.Token) is { } secured ? (secured, secured.IsHttp2) : null;
            }

            rejectionLogger.Add(connection, "protocol", tls is null
                ? "it uses TLS, but this port does not: use http://, or set server.tls.certificate"
                : "it does not use TLS, but this port requires it: use https://");
            await connection.Transport.Output.WriteAsync(
                protocol switch
                {
                    ClientProtocol.Tls => WrongProtocol.NoTls,
                    ClientProtocol.Http2 => WrongProtocol.Http2NeedsTls,
                    _ => WrongProtocol.Http1NeedsTls,
                },
                cancellation.Token);
            return null;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The client was too slow or has disconnected, so it gets no response.
            return null;
        }
        finally
        {
            _silent.Remove(silent);
        }
    }
}

/// <summary>A Kestrel endpoint that binds no address. It receives the HTTP/1 connections from <see cref="SharedPort"/>.</summary>
internal sealed class Http1EndPoint : EndPoint
{
    public override string ToString() => "http1-of-the-same-port";
}

/// <summary>The connections that have not yet sent enough data to determine their protocol, oldest first.</summary>
internal sealed class SilentConnections
{
    private readonly Lock _gate = new();
    private readonly LinkedList<ConnectionContext> _connections = [];

    public LinkedListNode<ConnectionContext> Add(ConnectionContext connection)
    {
        lock (_gate) return _connections.AddLast(connection);
    }

    /// <summary>Removes a connection once its protocol is known or it has closed.</summary>
    public void Remove(LinkedListNode<ConnectionContext> connection)
    {
        lock (_gate)
            if (connection.List is not null)
                _connections.Remove(connection);
    }

    /// <summary>Closes the connection that has been silent for the longest time. Returns false if there is none.</summary>
    public bool TryCloseOldest()
    {
        ConnectionContext oldest;
        lock (_gate)
        {
            if (_connections.First is not { } first) return false;
            oldest = first.Value;
            _connections.Remove(first);
        }

        oldest.Abort(new ConnectionAbortedException("The connection has sent no data, and another client needs its slot."));
        return true;
    }
}

/// <summary>A Kestrel listener that accepts the connections which <see cref="SharedPort"/> has sorted into a channel.</summary>
internal sealed class ChannelConnectionListener(
    EndPoint endPoint, Channel<ConnectionContext> connections, Func<ValueTask> unbind, Func<ValueTask> dispose) : IConnectionListener
{
    public EndPoint EndPoint => endPoint;

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (await connections.Reader.WaitToReadAsync(cancellationToken))
        {
            if (connections.Reader.TryRead(out var connection))
            {
                return connection;
            }
        }

        return null;
    }

    public async ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        await unbind();
        connections.Writer.TryComplete();
    }

    public async ValueTask DisposeAsync()
    {
        await UnbindAsync();
        while (connections.Reader.TryRead(out var unclaimed))
        {
            unclaimed.Abort();
            await unclaimed.DisposeAsync();
        }

        await dispose();
    }
}
