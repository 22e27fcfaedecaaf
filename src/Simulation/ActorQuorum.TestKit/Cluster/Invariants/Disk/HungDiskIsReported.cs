using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: a node reports itself as unhealthy once a log write has been pending for six election timeouts. Time during which
/// the process was paused does not count.
/// </summary>
internal sealed class HungDiskIsReported(CoverageCounts coverage) : ClusterInvariant
{
    private const int MaxTimeouts = 6;

    private readonly Dictionary<int, PendingWrites> _waits = [];

    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (input is not (Tick or Persisted) || !_waits.TryGetValue(node.Number, out var wait)) return;
        if (input is Persisted persisted)
        {
            if (wait.Duration > node.ElectionTimeout * MaxTimeouts) coverage.HungDisks++;
            wait.CompletedSequence = persisted.Sequence;
            wait.Duration = TimeSpan.Zero;
            wait.LastTick = null;
        }
        else if (wait.RequestedSequence > wait.CompletedSequence)
        {
            // A longer gap between two clock ticks means that the process was paused.
            if (now - wait.LastTick is { } gap && gap <= node.ElectionTimeout / 2) wait.Duration += gap;
            wait.LastTick = now;
            if (wait.Duration > node.ElectionTimeout * MaxTimeouts && node.Core.HealthIssue == MemberHealthIssue.None)
                Require(false, $"{node.Name} reports no trouble after waiting {wait.Duration.TotalSeconds:F3} s for its disk");
        }
    }

    public override void TurnEnded(SimulatedNode node, Effects effects)
    {
        if (effects.Persist is not { } persist) return;
        if (!_waits.TryGetValue(node.Number, out var wait)) _waits[node.Number] = wait = new();
        wait.RequestedSequence = persist.Sequence;
    }

    public override void Crashed(SimulatedNode node) => _waits.Remove(node.Number);

    /// <summary>A node's log writes, which are numbered in sequence, and how long the oldest pending one has waited.</summary>
    private sealed class PendingWrites
    {
        public long RequestedSequence { get; set; }

        public long CompletedSequence { get; set; }

        public TimeSpan Duration { get; set; }

        public TimeSpan? LastTick { get; set; }
    }
}
