using Current = ActorQuorum.TestKit.Processes.DiskLatency;

namespace ActorQuorum.TestKit.Hosting;

/// <summary>
/// The latency range of a simulated disk, in its former namespace. It is kept so that existing tests compile, and converts implicitly to
/// and from its replacement, <see cref="Current"/>.
/// </summary>
[Obsolete("Use ActorQuorum.TestKit.Processes.DiskLatency.", DiagnosticId = Obsoletion.Id)]
public sealed record DiskLatency(TimeSpan Least, TimeSpan Most)
{
    public static DiskLatency Fast { get; } = Current.Fast;

    public static DiskLatency Slow { get; } = Current.Slow;

    public static implicit operator Current(DiskLatency latency) => new(latency.Least, latency.Most);

    public static implicit operator DiskLatency(Current latency) => new(latency.Min, latency.Max);
}
