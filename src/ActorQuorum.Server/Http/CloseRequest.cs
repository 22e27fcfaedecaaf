using System.Diagnostics;

namespace ActorQuorum.Server.Http;

/// <summary>A feature of an HTTP/2 connection: since when the server has wanted its client to go elsewhere.</summary>
internal sealed class CloseRequest
{
    private long _firstAt;

    public bool WasMade => Volatile.Read(ref _firstAt) != 0;

    public bool IsDue(TimeSpan after)
    {
        Interlocked.CompareExchange(ref _firstAt, Stopwatch.GetTimestamp(), 0);
        return Stopwatch.GetElapsedTime(_firstAt) >= after;
    }
}
