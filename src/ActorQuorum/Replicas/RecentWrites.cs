namespace ActorQuorum.Replicas;

/// <summary>
/// Remembers the slow writes to the log. An idle disk cannot show that it has recovered, so they are forgotten after a while. Any thread
/// can use this class.
/// </summary>
internal sealed class RecentWrites
{
    /// <summary>A larger write can take long on a healthy disk.</summary>
    private const int MaxBytes = 1 << 20;

    /// <summary>Fewer can be pauses of the process.</summary>
    private const int MinInRow = 3;

    private static readonly TimeSpan s_lateTime = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan s_slowTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_memory = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private int _slowInRow;
    private TimeSpan? _lateAt;
    private TimeSpan? _slowAt;

    public void Add(long sizeBytes, TimeSpan duration, TimeSpan now)
    {
        lock (_gate)
        {
            if (duration >= s_lateTime) _lateAt = now;
            if (duration < s_slowTime) _slowInRow = 0;
            else if (sizeBytes <= MaxBytes && ++_slowInRow >= MinInRow) _slowAt = now;
        }
    }

    /// <summary>Whether a write has taken 200 ms.</summary>
    public bool HasLateOne(TimeSpan now)
    {
        lock (_gate) return now - _lateAt < s_memory;
    }

    /// <summary>Whether several writes in a row have each taken half a second.</summary>
    public bool AreSlow(TimeSpan now)
    {
        lock (_gate) return now - _slowAt < s_memory;
    }
}
