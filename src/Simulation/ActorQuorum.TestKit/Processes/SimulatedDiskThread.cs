using ActorQuorum.Platform.Threads;

namespace ActorQuorum.TestKit.Processes;

/// <summary>
/// Replaces a node's disk I/O thread in a simulation. The write and the flush of each job are separate scheduled events with random
/// latencies, so that a crash can fall between them.
/// </summary>
internal sealed class SimulatedDiskThread(SimulatedProcess process, Func<DiskLatency> latency) : IDiskThread
{
    public void Run(Action write, Action flush, Action done) =>
        process.After(NextLatency(), () =>
        {
            process.Trace(TraceKind.Disk, 0);
            write();
            process.After(NextLatency(), () =>
            {
                process.Trace(TraceKind.Disk, 1);
                flush();
                done();
            });
        });

    private TimeSpan NextLatency()
    {
        var (min, max) = latency();
        return process.Random.Between(min, max);
    }
}
