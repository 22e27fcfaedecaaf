using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;

namespace ActorQuorum.Server.Tests.Listening;

/// <summary>A listener that always has another silent connection ready.</summary>
internal sealed class ConnectionFlood : IConnectionListenerFactory, IConnectionListener
{
    private const int MaxConnections = 1000;
    private readonly TaskCompletionSource[] _accepted =
        [.. Enumerable.Range(0, MaxConnections + 1).Select(_ => new TaskCompletionSource())];

    public List<OpenConnection> Accepted { get; } = [];

    public EndPoint EndPoint { get; } = new IPEndPoint(IPAddress.Loopback, 1);

    public Task WaitForAcceptAsync(int number) => _accepted[number].Task;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) => new(this);

    public ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        if (Accepted.Count == MaxConnections) return new((ConnectionContext?)null);
        var open = new OpenConnection();
        Accepted.Add(open);
        _accepted[Accepted.Count].TrySetResult();
        return new(open);
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => default;

    public ValueTask DisposeAsync() => default;
}

/// <summary>A connection that closes only when the test closes it.</summary>
internal sealed class OpenConnection : DefaultConnectionContext
{
    public OpenConnection() => Transport = new SilentPipe();

    public void Close() => Transport.Output.Complete();

    public override void Abort(ConnectionAbortedException abortReason)
    {
    }

    private sealed class SilentPipe : IDuplexPipe
    {
        private readonly Pipe _pipe = new();

        public PipeReader Input => _pipe.Reader;

        public PipeWriter Output => _pipe.Writer;
    }
}
