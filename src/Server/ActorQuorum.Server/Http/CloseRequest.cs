using System.Diagnostics;

namespace ActorQuorum.Server.Http;

/// <summary>
/// A feature of an HTTP/2 connection that records when the server first wanted the client to reconnect to another member. It lets
/// <see cref="HttpCall.CloseConnection"/> close the connection only after a grace period.
/// </summary>
internal sealed class CloseRequest
{
    private long _firstAt;

    public bool WasMade => Volatile.Read(ref _firstAt) != 0;

    /// <summary>Records the first request to close, and returns whether at least <paramref name="after"/> has passed since then.</summary>
    public bool IsDue(TimeSpan after)
    {
        Interlocked.CompareExchange(ref _firstAt, Stopwatch.GetTimestamp(), 0);
        return Stopwatch.GetElapsedTime(_firstAt) >= after;
    }
}
