using ActorQuorum.Core;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>
/// State that is shared by the simulated processes which run the simulator's own async code, such as its workloads and gRPC servers.
/// <c>UserHost</c> extends it for a user's code.
/// </summary>
internal class ProgramHost(SimulatedCluster cluster)
{
    public SimulatedCluster Cluster => cluster;

    /// <summary>A separate random stream, so that these processes do not change the random choices of other clients.</summary>
    public SplitMix64 Random { get; init; } = new(cluster.Seed ^ 0x10C4_5000);

    public SimulationThread Thread { get; } = new(cluster.Simulation);

    /// <summary>
    /// Fails the run if a process has run code on a thread other than the simulation's, which would make the run impossible to replay.
    /// </summary>
    public void ThrowIfRanOnOtherThread()
    {
        if (Thread.ForeignStack is not { } stack) return;

        throw new GuaranteeViolationException(
            "OneThread",
            "a simulated program ran on another thread: use Scheduler instead of ConfigureAwait, Task.Run, CancelAsync and "
            + $"the system clock\n{stack}");
    }
}
