namespace ActorQuorum.Core;

/// <summary>
/// A token bucket that limits bytes per second. An item larger than the burst size still passes, but later items wait longer.
/// </summary>
internal sealed class ByteRateLimiter(long bytesPerSecond)
{
    /// <summary>The size of the bucket, expressed as the time that it takes to fill.</summary>
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(100);

    private readonly double _maxBytes = bytesPerSecond * Burst.TotalSeconds;
    private double _bytes = bytesPerSecond * Burst.TotalSeconds;
    private TimeSpan _last;

    /// <summary>Whether the next item can pass now.</summary>
    public bool HasCapacity(TimeSpan now)
    {
        _bytes = Math.Min(_maxBytes, _bytes + ((now - _last).TotalSeconds * bytesPerSecond));
        _last = now;
        return _bytes > 0;
    }

    public void Spend(long bytes) => _bytes -= bytes;

    /// <summary>Allows additional bytes to pass.</summary>
    public void Grant(long bytes) => _bytes = Math.Min(_maxBytes, _bytes + bytes);
}
