namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>The node that responds at one address.</summary>
/// <param name="Cluster">The node's cluster, or null if the node is down or has no data yet.</param>
/// <param name="IsVoting">Whether the node can vote, which proves that it has its cluster's configuration.</param>
/// <param name="Side">The machine's side of the partition, or null.</param>
internal readonly record struct Responder(IntendedCluster? Cluster, bool IsVoting, int? Side);

/// <summary>Records which cluster responded at which address, and to whom, so that the oracle can tell what a client could know.</summary>
internal sealed class ReachabilityHistory(Datacenter datacenter)
{
    private readonly List<(TimeSpan From, Responder[] Responders)> _states = [];

    public void Record()
    {
        Responder[] responders = [.. datacenter.Machines.Select(machine => new Responder(machine.Cluster, machine.IsVoting, machine.Side))];
        if (_states.Count == 0 || !_states[^1].Responders.SequenceEqual(responders)) _states.Add((datacenter.Now, responders));
    }

    /// <summary>Returns each state from a time until now, as seen from a site. An unreachable address has no cluster.</summary>
    public List<Responder[]> GetStatesSince(TimeSpan start, Site site) =>
    [
        .. _states.Skip(_states.FindLastIndex(state => state.From < start)).Select(state =>
            Array.ConvertAll(state.Responders, responder => Datacenter.Reaches(site, responder.Side) ? responder : default)),
    ];

    /// <summary>Returns a replacement of a cluster whose voter a site has reached without a break since a time, or null.</summary>
    public IntendedCluster? FindSteadyReplacement(IntendedCluster cluster, TimeSpan start, Site site)
    {
        var states = GetStatesSince(start, site);
        var steady = states[0].Where((responder, address) => responder.IsVoting
            && states.TrueForAll(state => state[address].Cluster == responder.Cluster && state[address].IsVoting));
        return steady.Select(responder => responder.Cluster).FirstOrDefault(other => other!.Replaces(cluster));
    }
}
