namespace ActorQuorum.Replicas;

/// <summary>
/// Detects a slow disk from the durations of recent writes to the log. Slow writes are forgotten after 15 seconds, because an idle disk
/// cannot show that it has recovered. Thread-safe.
/// </summary>
internal sealed class SlowWriteDetector
{
    /// <summary>Larger writes do not count as slow, because they can take long on a healthy disk.</summary>
    private const int MaxBytes = 1 << 20;

    /// <summary>The number of consecutive slow writes required. Fewer could be caused by pauses of the process.</summary>
    private const int MinConsecutive = 3;

    private static readonly TimeSpan s_lateTime = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan s_slowTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_retention = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private int _consecutiveSlow;
    private TimeSpan? _lateAt;
    private TimeSpan? _slowAt;

    public void Add(long sizeBytes, TimeSpan duration, TimeSpan now)
    {
        lock (_gate)
        {
            if (duration >= s_lateTime) _lateAt = now;
            if (duration < s_slowTime) _consecutiveSlow = 0;
            else if (sizeBytes <= MaxBytes && ++_consecutiveSlow >= MinConsecutive) _slowAt = now;
        }
    }

    /// <summary>Whether a recent write took at least 200 ms.</summary>
    public bool HasLateWrite(TimeSpan now)
    {
        lock (_gate) return now - _lateAt < s_retention;
    }

    /// <summary>Whether several consecutive writes recently took at least half a second each.</summary>
    public bool AreSlow(TimeSpan now)
    {
        lock (_gate) return now - _slowAt < s_retention;
    }
}
