using System.Net;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// Logs why client connections were rejected, at most once every ten minutes for each client address and kind of problem, so that a
/// reconnecting client cannot flood the log.
/// </summary>
internal sealed class RejectedConnectionLogger(ILogger log, TimeProvider time)
{
    private static readonly TimeSpan s_period = TimeSpan.FromMinutes(10);

    private readonly LogThrottle _throttle = new(time, s_period);

    /// <summary>
    /// Logs a rejection unless it is throttled. <paramref name="kind"/> is part of the throttling key, so put client-supplied text only in
    /// <paramref name="reason"/>.
    /// </summary>
    public void Add(ConnectionContext connection, string kind, string reason)
    {
        // Ignore the port, which changes with each connection.
        var client = (connection.RemoteEndPoint as IPEndPoint)?.Address;
        if (_throttle.Allows($"{kind} {client}"))
        {
            log.LogWarning("closed a connection from {Client}: {Reason}", client, PeerMessageValidator.Sanitize(reason));
        }
    }
}
