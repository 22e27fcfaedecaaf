using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.TestKit.Cluster.Invariants.Clients;

/// <summary>
/// Simulator invariant: when a restarted node forwards a request to the leader, it does not reuse a request ID of its previous process.
/// Otherwise it could mistake a late response to the old request for the response to the new one.
/// </summary>
internal sealed class RequestNumbersAreNotReused : ClusterInvariant
{
    private readonly Dictionary<int, HashSet<long>> _current = [];
    private readonly Dictionary<int, HashSet<long>> _previous = [];

    public void Sent(SimulatedNode node, PeerMessage message)
    {
        if (message is Forward forward) Check(node, forward.RequestId);
        else if (message is RequestBatch batch)
            foreach (var batched in batch.Forwards)
                Check(node, batched.RequestId);
    }

    public override void Crashed(SimulatedNode node)
    {
        if (_current.Remove(node.Number, out var used)) _previous[node.Number] = used;
    }

    private void Check(SimulatedNode node, long number)
    {
        if (_previous.GetValueOrDefault(node.Number)?.Contains(number) == true)
            Require(false, $"{node.Name} forwards request {number}, as its previous process did");
        if (!_current.TryGetValue(node.Number, out var used)) _current[node.Number] = used = [];
        used.Add(number);
    }
}
