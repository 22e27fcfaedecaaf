using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.TestKit.Cluster.Invariants.Elections;

/// <summary>
/// Simulator invariant: a follower that cannot start elections, such as a learner, still clears its known leader when that leader stops
/// sending messages. Otherwise it would keep rejecting connections from a new leader that is not in its configuration yet.
/// </summary>
internal sealed class SilentLeaderIsForgotten : ClusterInvariant
{
    // The election deadline is at most two timeouts away.
    private const int MaxTimeouts = 3;

    private TimeSpan _silentSince;
    private TimeSpan? _lastTick;

    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (input is not Tick || node.Core is not { Role: Role.Follower, Leader.IsNone: false, CanCampaign: false })
        {
            _lastTick = null;
            return;
        }

        // Restart the measurement after a pause, because a pause extends the election deadline.
        if (_lastTick is null || now - _lastTick > node.ElectionTimeout / 2) _silentSince = now;
        _lastTick = now;
        Require(
            now - _silentSince <= node.ElectionTimeout * MaxTimeouts,
            $"{node.Name} still follows {node.Core.Leader} after {MaxTimeouts} election timeouts without a message");
    }
}
