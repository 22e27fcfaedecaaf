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

    // Log writes are numbered in sequence.
    private long _requestedSequence;
    private long _completedSequence;

    /// <summary>How long the oldest pending write has waited.</summary>
    private TimeSpan _waited;
    private TimeSpan? _lastTick;

    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (input is Persisted persisted)
        {
            if (_waited > node.ElectionTimeout * MaxTimeouts) coverage.HungDisks++;
            _completedSequence = persisted.Sequence;
            _waited = TimeSpan.Zero;
            _lastTick = null;
        }
        else if (input is Tick && _requestedSequence > _completedSequence)
        {
            // A longer gap between two clock ticks means that the process was paused.
            if (now - _lastTick is { } gap && gap <= node.ElectionTimeout / 2) _waited += gap;
            _lastTick = now;
            if (_waited > node.ElectionTimeout * MaxTimeouts && node.Core.HealthIssue == MemberHealthIssue.None)
                Require(false, $"{node.Name} reports no trouble after waiting {_waited.TotalSeconds:F3} s for its disk");
        }
    }

    public override void TurnEnded(SimulatedNode node, Effects effects)
    {
        if (effects.Persist is { } persist) _requestedSequence = persist.Sequence;
    }
}
