using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// Stands in for the threads of <see cref="ValueReader"/>. A read continues after a random time, in which its node can compact, reclaim
/// space or install a snapshot.
/// </summary>
internal sealed class SlowReads(SimulatedCluster cluster, SplitMix64 random)
{
    /// <summary>Most delays are short, and the longest is four seconds.</summary>
    private const int DelayDoublings = 13;

    public SplitMix64 Random => random;

    public ClientCounts Reached => cluster.ClientCoverage;

    /// <summary>Continues a read later. If the node's process has ended by then, calls <paramref name="onEnded"/> instead.</summary>
    public void Continue(SimulatedNode node, Action read, Action? onEnded = null, int doublings = DelayDoublings)
    {
        var actors = node.Actors;
        var delay = random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(1 << (int)random.Below(doublings)));
        cluster.Simulation.After(delay, () => (node.IsRunning && node.Actors == actors ? read : onEnded)?.Invoke());
    }

    /// <summary>Requires a reason for a failed read: a fault has damaged the value, or the node's state no longer has it.</summary>
    public void Check(SimulatedNode node, ValueUnavailableException failure)
    {
        // OnlyFaultsDamageValues checks the reports of damage.
        if (failure.Problem != ValueProblem.Gone) return;
        Reached.FreedValues++;
        if (node.Values.Stored.Any(version => ReferenceEquals(version, failure.Value)))
            throw new GuaranteeViolationException("ReadersKeepTheirValues", $"{node.Name} has freed a value that its state still has");
    }
}
