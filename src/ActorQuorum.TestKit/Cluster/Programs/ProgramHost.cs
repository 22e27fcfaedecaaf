using ActorQuorum.Core;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>The services that the simulator's own programs share.</summary>
internal sealed class ProgramHost(SimulatedCluster cluster)
{
    public SimulatedCluster Cluster => cluster;

    /// <summary>A stream of its own, so that the programs do not affect the choices of other clients.</summary>
    public SplitMix64 Random { get; init; } = new(cluster.Seed ^ 0x10C4_5000);

    public SimulationThread Thread { get; } = new(cluster.Simulation);

    /// <summary>Fails the run if a program has used another thread.</summary>
    public void ThrowIfLeft()
    {
        if (Thread.ForeignStack is not { } stack) return;

        throw new GuaranteeViolationException(
            "OneThread",
            "a simulated program ran on another thread: use Scheduler instead of ConfigureAwait, Task.Run, CancelAsync and "
            + $"the system clock\n{stack}");
    }
}
