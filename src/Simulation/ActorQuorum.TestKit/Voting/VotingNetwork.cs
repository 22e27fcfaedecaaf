using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Cluster.Network;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Voting;

/// <summary>
/// The network of a simulated broadcast election. Datagrams may be lost, while messages between peers arrive in order unless
/// <see cref="ReorderedPerThousand"/> is set. Nodes are not notified of a cut link, so the peer simply appears silent.
/// </summary>
/// <param name="simulation">The simulation that runs the network.</param>
/// <param name="encodesMessages">Whether messages are encoded and decoded as in production.</param>
internal sealed class VotingNetwork(Simulation simulation, bool encodesMessages)
{
    private static readonly TimeSpan s_maxReorderDelay = TimeSpan.FromSeconds(1);
    private readonly SortedDictionary<MemberId, VotingEndpoint> _endpoints = [];

    /// <summary>The links between the machines, by machine number.</summary>
    public Links<int> Links { get; } = new(simulation);

    public int LostDatagramsPerThousand { get; set; }

    /// <summary>The rate at which messages are reordered or duplicated.</summary>
    public int ReorderedPerThousand { get; set; }

    /// <summary>How many messages each machine sent.</summary>
    public SortedDictionary<int, long> SentBy { get; } = [];

    public void Join(VotingEndpoint endpoint) => _endpoints[endpoint.Member.Id] = endpoint;

    /// <summary>Removes a process that has exited. Its peers see their connections close, unless the link is cut.</summary>
    public void Leave(MemberId id)
    {
        if (!_endpoints.Remove(id, out var stoppedEndpoint)) return;
        foreach (var other in _endpoints.Values)
            if (!IsCut(stoppedEndpoint, other)) other.Process.After(Links.MinLatency, () => other.NotifyPeerLost(stoppedEndpoint.Member));
    }

    public void Heal()
    {
        Links.Heal();
        LostDatagramsPerThousand = ReorderedPerThousand = 0;
    }

    /// <summary>Sends a datagram to all nodes, its sender included.</summary>
    public void Broadcast(VotingEndpoint from, byte[] datagram)
    {
        foreach (var to in _endpoints.Values)
        {
            if (IsCut(from, to) || simulation.Random.Below(1000) < LostDatagramsPerThousand) continue;
            to.Process.After(simulation.Random.Between(Links.MinLatency, Links.MaxLatency), () => to.Receive(datagram, from));
        }
    }

    /// <summary>Sends a message over a connection.</summary>
    /// <returns>False if there is no such node.</returns>
    public bool Send(MemberId from, MemberId to, PeerMessage message)
    {
        if (!_endpoints.TryGetValue(from, out var source)) return false;
        SentBy[source.Number] = SentBy.GetValueOrDefault(source.Number) + 1;
        if (!_endpoints.TryGetValue(to, out var target)) return false;
        if (IsCut(source, target)) return true;
        var isReordered = simulation.Random.Below(1000) < ReorderedPerThousand;

        // A reordered message bypasses the link's queue. Half of those are also delivered in order, which duplicates them.
        if (isReordered) Deliver(source, target, message, simulation.Random.Between(Links.MinLatency, s_maxReorderDelay));
        if (!isReordered || simulation.Random.OneIn(2))
            Deliver(source, target, message, Links.RandomDelay(source.Number, target.Number));
        return true;
    }

    private void Deliver(VotingEndpoint from, VotingEndpoint to, PeerMessage message, TimeSpan delay)
    {
        var header = from.HeaderFor(to);
        if (encodesMessages) (header, message) = SimulatedNetwork.RoundTrip(header, message);
        to.Process.After(delay, () =>
        {
            if (IsCut(from, to)) return;
            to.Process.Trace(TraceKind.Delivery, from.Number);
            to.Receive(header, message);
        });
    }

    private bool IsCut(VotingEndpoint from, VotingEndpoint to) => Links.IsCut(from.Number, to.Number);
}
