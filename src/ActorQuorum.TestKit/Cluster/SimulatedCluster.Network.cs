using ActorQuorum.TestKit.Network;

namespace ActorQuorum.TestKit.Cluster;

public sealed partial class SimulatedCluster
{
    /// <summary>Splits the network, so that nodes on different sides cannot reach each other.</summary>
    /// <param name="sides">The names of the nodes on each side. A node that is not listed is isolated.</param>
    public void Partition(params string[][] sides)
    {
        foreach (var from in _nodes)
            foreach (var to in _nodes)
                if (from != to && !sides.Any(side => side.Contains(from.Name) && side.Contains(to.Name)))
                    Network.Cut(from.Id, to.Id);
    }

    /// <summary>Disconnects a node from all others.</summary>
    /// <param name="node">The node.</param>
    public void Isolate(SimulatedNode node)
    {
        foreach (var other in _nodes)
        {
            CutOneWay(node, other);
            CutOneWay(other, node);
        }
    }

    /// <summary>Drops all messages from one node to another. The opposite direction still works.</summary>
    /// <param name="from">The sender.</param>
    /// <param name="to">The receiver.</param>
    public void CutOneWay(SimulatedNode from, SimulatedNode to)
    {
        ArgumentNullException.ThrowIfNull(from);
        ArgumentNullException.ThrowIfNull(to);
        TraceFault($"cut {from.Name} to {to.Name}");
        Network.Cut(from.Id, to.Id);
    }

    /// <summary>Drops the messages that match a rule.</summary>
    /// <param name="rule">The rule; null for none.</param>
    public void Drop(Func<MessageInTransit, bool>? rule) => Network.Drop = rule;

    /// <summary>
    /// Duplicates the Raft messages and forwarded writes that match a rule. The copy of a write arrives up to ten seconds later, and only
    /// if the write is committed by then.
    /// </summary>
    /// <param name="rule">The rule; null for none.</param>
    public void Duplicate(Func<MessageInTransit, bool>? rule) => Network.Duplicate = rule;

    /// <summary>Adds a delay to messages.</summary>
    /// <param name="rule">The rule; null for none.</param>
    public void Delay(Func<MessageInTransit, TimeSpan>? rule) => Network.Delay = rule;

    /// <summary>Restores all links and removes all drop, duplicate and delay rules.</summary>
    public void Heal()
    {
        TraceFault($"heal");
        Network.Heal();
    }
}
