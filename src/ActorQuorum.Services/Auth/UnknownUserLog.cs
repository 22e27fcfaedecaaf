using System.Net;
using ActorQuorum.Remoting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Auth;

/// <summary>Logs rejected calls from deleted or unknown users. Each user is logged at most once in ten minutes.</summary>
internal sealed class UnknownUserLog(ILogger log, TimeProvider time)
{
    // The maximum number of warnings per period. Without it, anyone could flood the log by sending tokens with made-up names.
    private const int MaxLines = 20;
    private static readonly TimeSpan s_period = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly HashSet<string> _logged = new(StringComparer.Ordinal);
    private long _periodStart = time.GetTimestamp();

    public void Add(string user, string credentialKind, IPAddress? client)
    {
        lock (_gate)
        {
            if (time.GetElapsedTime(_periodStart) >= s_period)
            {
                _logged.Clear();
                _periodStart = time.GetTimestamp();
            }

            if (_logged.Count == MaxLines || !_logged.Add(user)) return;
        }

        log.LogWarning(
            "refused a call from {Client}: its {Proof} is for the user {User}, who does not exist",
            client, credentialKind, PeerGate.Sanitize(user));
    }
}
