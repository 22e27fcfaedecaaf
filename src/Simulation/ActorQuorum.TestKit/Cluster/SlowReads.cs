using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// Simulates slow reads of values from disk, in place of the threads of <see cref="ValueReader"/>. A read continues after a random delay,
/// during which its node can compact, reclaim space or install a snapshot. This exposes races between readers and the deletion of files.
/// </summary>
internal sealed class SlowReads(SimulatedCluster cluster, SplitMix64 random)
{
    /// <summary>
    /// A delay is at most 2^N ms for a random N below this number, so most delays are short and the longest is four seconds.
    /// </summary>
    private const int DelayDoublings = 13;

    public SplitMix64 Random => random;

    public ClientCounts Coverage => cluster.ClientCoverage;

    /// <summary>Continues a read later. If the node's process has ended by then, calls <paramref name="onEnded"/> instead.</summary>
    public void ContinueLater(SimulatedNode node, Action read, Action? onEnded = null, int doublings = DelayDoublings)
    {
        var actors = node.Actors;
        var delay = random.PickDelay(doublings);
        cluster.Simulation.After(delay, () => (node.IsRunning && node.Actors == actors ? read : onEnded)?.Invoke());
    }

    /// <summary>
    /// Checks a read that failed because its value was freed. That is legitimate only if the node's current state no longer contains the
    /// value.
    /// </summary>
    public void Check(SimulatedNode node, ValueUnavailableException failure)
    {
        // Failures due to corruption are checked by the invariant OnlyFaultsDamageValues.
        if (failure.Problem != ValueProblem.Deleted) return;
        Coverage.FreedValues++;
        if (node.Values.VersionsInFiles.Any(version => ReferenceEquals(version, failure.Value)))
            throw new GuaranteeViolationException("ReadersKeepTheirValues", $"{node.Name} has freed a value that its state still has");
    }
}
