using ActorQuorum.Hosting;

namespace ActorQuorum.TestKit.Processes;

/// <summary>The latency of a disk. Each write and each flush takes a random time in this range.</summary>
/// <param name="Least">The inclusive lower bound.</param>
/// <param name="Most">The exclusive upper bound.</param>
public sealed record DiskLatency(TimeSpan Least, TimeSpan Most)
{
    /// <summary>A solid-state disk.</summary>
    public static DiskLatency Fast { get; } = new(TimeSpan.FromMicroseconds(50), TimeSpan.FromMilliseconds(1));

    /// <summary>A busy, shared disk.</summary>
    public static DiskLatency Slow { get; } = new(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(200));
}

/// <summary>Simulates the disk thread with scheduled events, so that a crash can fall between a write and its flush.</summary>
internal sealed class SimulatedDiskThread(SimulatedProcess process, Func<DiskLatency> latency) : IDiskThread
{
    public void Run(Action write, Action flush, Action done) =>
        process.After(Draw(), () =>
        {
            process.Trace(TraceKind.Disk, 0);
            write();
            process.After(Draw(), () =>
            {
                process.Trace(TraceKind.Disk, 1);
                flush();
                done();
            });
        });

    private TimeSpan Draw()
    {
        var (least, most) = latency();
        return least + TimeSpan.FromTicks(process.Draw((most - least).Ticks));
    }
}
