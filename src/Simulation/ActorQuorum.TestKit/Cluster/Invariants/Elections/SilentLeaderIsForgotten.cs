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

    private readonly SortedDictionary<int, (TimeSpan Since, TimeSpan LastTick)> _silences = [];

    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        if (input is not Tick || node.Core is not { Role: Role.Follower, Leader.IsNone: false, CanCampaign: false })
        {
            _silences.Remove(node.Number);
            return;
        }

        // Restart the measurement after a pause, because a pause extends the election deadline.
        var isContinued = _silences.TryGetValue(node.Number, out var silence) && now - silence.LastTick <= node.ElectionTimeout / 2;
        var since = isContinued ? silence.Since : now;
        _silences[node.Number] = (since, now);
        Require(
            now - since <= node.ElectionTimeout * MaxTimeouts,
            $"{node.Name} still follows {node.Core.Leader} after {MaxTimeouts} election timeouts without a message");
    }

    public override void Crashed(SimulatedNode node) => _silences.Remove(node.Number);
}
