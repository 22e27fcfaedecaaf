using ActorQuorum.TestKit.Events;
using ActorQuorum.TestKit.Network;

namespace ActorQuorum.TestKit.Cluster;

// Network faults that a test can inject: partitions, and rules that drop, delay or duplicate messages between nodes. A "program" is a
// simulated application process with a client of the cluster.
public sealed partial class SimulatedCluster
{
    /// <summary>Splits the network, so that nodes and programs on different sides cannot reach each other.</summary>
    /// <remarks>This replaces the previous partition. Links that were cut by <c>Isolate</c> or <see cref="CutOneWay"/> stay cut.</remarks>
    /// <param name="sides">The names on each side. An unlisted node is isolated, whereas an unlisted program reaches all nodes.</param>
    /// <exception cref="ArgumentException">No node or program has one of the names.</exception>
    public void Partition(params string[][] sides)
    {
        ArgumentNullException.ThrowIfNull(sides);
        foreach (var name in sides.SelectMany(side => side).Except(Names))
            throw new ArgumentException($"no node or program is named '{name}': use {string.Join(", ", Names)}", nameof(sides));
        TraceFault($"partition {string.Join(" | ", sides.Select(side => string.Join(' ', side)))}");
        Network.Partition([.. GetLinksBetween(sides)]);
        foreach (var program in _programs) program.Link.Partition(program.Name, sides);
    }

    /// <summary>Disconnects a node from all other nodes. Programs still reach it.</summary>
    /// <param name="node">The node.</param>
    public void Isolate(SimulatedNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        TraceFault($"isolate {node.Name}");
        foreach (var other in _nodes)
        {
            Network.Cut(node.Id, other.Id);
            Network.Cut(other.Id, node.Id);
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
    /// <param name="rule">The rule, which replaces the previous one; null for none.</param>
    public void Drop(Func<MessageInTransit, bool>? rule) => Network.Rules.Drop = rule;

    /// <summary>
    /// Duplicates the Raft messages and forwarded writes that match a rule. The copy of a write arrives up to ten seconds later, and only
    /// if the write is committed by then.
    /// </summary>
    /// <param name="rule">The rule, which replaces the previous one; null for none.</param>
    public void Duplicate(Func<MessageInTransit, bool>? rule) => Network.Rules.Duplicate = rule;

    /// <summary>Adds a delay to messages.</summary>
    /// <param name="rule">The rule, which replaces the previous one; null for none.</param>
    public void Delay(Func<MessageInTransit, TimeSpan>? rule) => Network.Rules.Delay = rule;

    /// <summary>Drops messages of a type until <see cref="Heal"/>. Earlier rules stay in force.</summary>
    /// <typeparam name="TMessage">The type, such as <see cref="SnapshotChunk"/>, or <see cref="MemberMessage"/> for all.</typeparam>
    /// <param name="filter">Selects the messages; null for all of the type.</param>
    public void Drop<TMessage>(Func<TMessage, bool>? filter = null)
        where TMessage : MemberMessage
    {
        TraceFault($"drop {typeof(TMessage).Name}");
        Network.Rules.TypedDrops.Add(message => Matches(message, filter));
    }

    /// <summary>Delays messages of a type until <see cref="Heal"/>. Earlier rules stay in force.</summary>
    /// <typeparam name="TMessage">The type, such as <see cref="AppendEntries"/>, or <see cref="MemberMessage"/> for all.</typeparam>
    /// <param name="delay">The delay in virtual time. As with TCP, later messages on the same link wait too.</param>
    /// <param name="filter">Selects the messages; null for all of the type.</param>
    public void Delay<TMessage>(TimeSpan delay, Func<TMessage, bool>? filter = null)
        where TMessage : MemberMessage
    {
        CheckDuration(delay);
        TraceFault($"delay {typeof(TMessage).Name} by {delay.TotalMilliseconds} ms");
        Network.Rules.TypedDelays.Add(message => Matches(message, filter) ? delay : TimeSpan.Zero);
    }

    /// <summary>Restores all links and removes all drop, duplicate and delay rules.</summary>
    public void Heal()
    {
        TraceFault($"heal");
        Network.Heal();
        foreach (var program in _programs) program.Link.Heal();
    }

    /// <summary>Cuts the links between the sides in addition to all earlier cuts, because random faults overlap.</summary>
    internal void AddPartition(string[][] sides)
    {
        foreach (var (from, to) in GetLinksBetween(sides)) Network.Cut(from, to);
    }

    private IEnumerable<(MemberId From, MemberId To)> GetLinksBetween(string[][] sides) =>
        from source in _nodes
        from target in _nodes
        where source != target && !sides.Any(side => side.Contains(source.Name) && side.Contains(target.Name))
        select (source.Id, target.Id);

    /// <summary>Whether a node can exchange messages with a majority of its voters. Drop and delay rules are ignored.</summary>
    internal bool ReachesMajority(SimulatedNode node) => IsAwake(node) && node.Core.Membership.IsQuorum(id => id == node.Id
        || (_nodes.Exists(other => other.Id == id && IsAwake(other)) && !Network.IsCut(node.Id, id) && !Network.IsCut(id, node.Id)));

    private static bool IsAwake(SimulatedNode node) => node.Process is { IsStopped: false, IsPaused: false };
}
