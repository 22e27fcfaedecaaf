namespace ActorQuorum.TestKit.Processes;

/// <summary>The latency of a disk. Each write and each flush takes a random time in this range.</summary>
/// <param name="Min">The inclusive lower bound.</param>
/// <param name="Max">The exclusive upper bound.</param>
public sealed record DiskLatency(TimeSpan Min, TimeSpan Max)
{
    /// <summary>A solid-state disk.</summary>
    public static DiskLatency Fast { get; } = new(TimeSpan.FromMicroseconds(50), TimeSpan.FromMilliseconds(1));

    /// <summary>A busy, shared disk.</summary>
    public static DiskLatency Slow { get; } = new(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(200));
}
