using ActorQuorum.Platform;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Keeps long calls, such as watch streams and lock waits, from blocking the <c>Unlock</c> for which they are waiting. At the stream limit
/// of an HTTP/2 connection a client silently queues its further calls, and at the port's connection limit it cannot send them at all.
/// </summary>
/// <remarks>
/// When long calls occupy most streams of a connection, the server sends GOAWAY (RFC 9113 §6.8). The open calls continue, and the client
/// sends its queued and later calls on a new connection. A higher stream limit would instead let a burst of short calls from one connection
/// take all of the node's pending requests. Over HTTP/1, each long call occupies a whole connection, so further ones are rejected when most
/// of the port's connections have a long call.
/// </remarks>
internal sealed class StreamLimitGuard(int maxStreams, long maxConnections, ILogger log, TimeProvider time)
{
    private readonly int _maxLongCalls = maxStreams - (maxStreams / 8);
    private readonly LogThrottle _throttle = new(time, TimeSpan.FromMinutes(10));
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _longCallsByConnection = [];

    /// <summary>Whether a long call needs a connection of its own, and too few are left for that.</summary>
    public bool LacksConnectionFor(HttpRequest request)
    {
        lock (_gate)
            return !HttpProtocol.IsHttp2(request.Protocol) && _longCallsByConnection.Count >= maxConnections - (maxConnections / 8);
    }

    /// <summary>Counts a long call while it runs.</summary>
    public async Task RunAsync(HttpContext context, Func<Task> call)
    {
        var connection = context.Connection.Id;
        try
        {
            if (AddLongCalls(connection, 1) == _maxLongCalls && HttpProtocol.IsHttp2(context.Request.Protocol)) Replace(context);
            await call();
        }
        finally
        {
            AddLongCalls(connection, -1);
        }
    }

    private int AddLongCalls(string connection, int added)
    {
        lock (_gate)
        {
            var count = _longCallsByConnection.GetValueOrDefault(connection) + added;
            if (count == 0) _longCallsByConnection.Remove(connection);
            else _longCallsByConnection[connection] = count;
            return count;
        }
    }

    private void Replace(HttpContext context)
    {
        HttpCall.Of(context).CloseConnection(after: TimeSpan.Zero);
        var client = context.Connection.RemoteIpAddress;
        if (!_throttle.Allows($"{client}")) return;
        log.LogWarning(
            "watches, keep-alives and lock waits occupy {LongCalls} of the {MaxStreams} streams of a connection from {Client}, so the "
            + "client was asked to open another connection. If its further calls hang, spread them over several connections",
            _maxLongCalls, maxStreams, client);
    }
}
