namespace ActorQuorum.Node.Instances;

/// <summary>
/// Admission control for a <see cref="QuorumNode"/>: limits the number and total size of its pending requests, and rejects further requests
/// immediately. Thread-safe.
/// </summary>
internal sealed class PendingRequestLimiter(int maxRequests, long maxBytes)
{
    private int _requests;
    private long _bytes;

    public bool IsIdle => Volatile.Read(ref _requests) == 0;

    /// <summary>Returns a permit to dispose when the request completes, or null if a limit has been reached.</summary>
    public Permit? TryEnter(int sizeBytes, out string? reason)
    {
        var requests = Interlocked.Increment(ref _requests);
        var bytes = Interlocked.Add(ref _bytes, sizeBytes);
        reason = null;
        if (requests <= maxRequests && bytes <= maxBytes) return new(this, sizeBytes);
        Leave(sizeBytes);
        reason = $"overloaded: {requests - 1} requests ({bytes - sizeBytes} bytes) are pending on this node, "
            + $"and the limits are {maxRequests} requests and {maxBytes} bytes; retry later";
        return null;
    }

    private void Leave(int sizeBytes)
    {
        Interlocked.Decrement(ref _requests);
        Interlocked.Add(ref _bytes, -sizeBytes);
    }

    internal readonly struct Permit(PendingRequestLimiter limiter, int sizeBytes) : IDisposable
    {
        public void Dispose() => limiter.Leave(sizeBytes);
    }
}
