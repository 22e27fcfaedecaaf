using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster.Scripts;
using ActorQuorum.TestKit.Events;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>The services that all programs beside a cluster share.</summary>
internal sealed class ProgramHost(SimulatedCluster cluster)
{
    public SimulatedCluster Cluster => cluster;

    public ClusterLog Log => cluster.Log;

    /// <summary>A stream of its own, so that the programs do not affect the choices of other clients.</summary>
    public SplitMix64 Random { get; init; } = new(cluster.Seed ^ 0x10C4_5000);

    public SimulationThread Thread { get; } = new(cluster.Simulation);

    /// <summary>Whether the programs come from a test, and are not the simulator's own workloads.</summary>
    public bool HasUserCode { get; init; }

    /// <summary>Fails the run if a program has used another thread.</summary>
    public void ThrowIfLeft()
    {
        if (Thread.ForeignStack is not { } stack) return;
        if (HasUserCode)
        {
            throw SeededTest.CreateFailure(
                cluster,
                "a program ran on another thread, so the run cannot be replayed. Give program.Time to delays and timeouts, and "
                + "avoid real I/O, new threads, and a channel's ReadAllAsync. In an actor, avoid Task.Yield and channels. "
                + $"The stack of that thread:\n{stack}");
        }

        throw new GuaranteeViolationException(
            "OneThread",
            "a simulated program ran on another thread: use Scheduler instead of ConfigureAwait, Task.Run, CancelAsync and "
            + $"the system clock\n{stack}");
    }
}
