using System.Net;
using System.Net.Sockets;
using ActorQuorum.Server.Listening;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Server.Tests.Listening;

internal sealed class RawPort : IConnectionListenerFactory, IAsyncDisposable
{
    private readonly SocketTransportFactory _sockets = new(Options.Create(new SocketTransportOptions()), NullLoggerFactory.Instance);
    private int _accepted;

    public required SharedPort Port { get; set; }

    public IConnectionListener Http1 { get; private set; } = null!;

    public IConnectionListener Http2 { get; private set; } = null!;

    public int Accepted => Volatile.Read(ref _accepted);

    public static async Task<RawPort> OpenAsync(int maxConnections, TimeSpan timeout)
    {
        var raw = new RawPort { Port = null! };
        raw.Port = new SharedPort(
            raw, tls: null, new(NullLogger.Instance, TimeProvider.System), maxConnections, timeout, TimeProvider.System);
        raw.Http2 = await raw.Port.BindAsync(new IPEndPoint(IPAddress.Loopback, 0));
        raw.Http1 = await raw.Port.BindAsync(new Http1EndPoint());
        return raw;
    }

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new CountingListener(this, await _sockets.BindAsync(endpoint, cancellationToken));

    public async Task<TcpClient> ConnectAsync()
    {
        var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)Http2.EndPoint);
        return client;
    }

    public async ValueTask DisposeAsync()
    {
        await Http2.DisposeAsync();
        await Http1.DisposeAsync();
        Port.Dispose();
    }

    private sealed class CountingListener(RawPort raw, IConnectionListener inner) : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            var accepted = await inner.AcceptAsync(cancellationToken);
            Interlocked.Increment(ref raw._accepted);
            return accepted;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
