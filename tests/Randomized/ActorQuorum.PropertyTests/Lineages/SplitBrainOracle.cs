namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>
/// Checks that two clusters never both acknowledge the writes of clients that list the same addresses, unless no reachable node knows
/// better. It decides from what the operator meant and from who could reach whom, and never reads a lineage.
/// </summary>
/// <remarks>
/// A second cluster can get a write in five ways, and each one has a check:
/// <list type="number">
/// <item>A command replaces a cluster whose leader it could reach.</item>
/// <item>A new client takes a replaced cluster, a fork without a majority of its addresses, or a cluster that is outnumbered.</item>
/// <item>A running client moves to a cluster that does not replace its own.</item>
/// <item>A running client stays with a replaced cluster, although it reaches the replacement.</item>
/// <item>
/// A member that has reached a replacement of its cluster still has a leader, or has one again after a restart. This check waits for no
/// write, because clients such as <c>etcdctl</c> write to whichever node responds.
/// </item>
/// </list>
/// </remarks>
internal sealed class SplitBrainOracle
{
    /// <summary>
    /// How long a running client may overlook a replacement. It probes its endpoints once a minute, the probe starts with its next response
    /// (within 4 s), and takes up to 2 s.
    /// </summary>
    public static readonly TimeSpan ClientGracePeriod = TimeSpan.FromSeconds(60 + 4 + 2);

    /// <summary>How long a member may overlook a replacement. It probes former members every 2 s, and needs a tick to act.</summary>
    private static readonly TimeSpan s_memberGracePeriod = TimeSpan.FromSeconds(2.5);

    private readonly Datacenter _datacenter;
    private readonly ReachabilityHistory _history;

    /// <summary>Since when each running member has reached a replacement of its cluster, by its machine and the replacement's.</summary>
    private readonly Dictionary<(Machine Member, Machine Informant), TimeSpan> _contacts = [];

    public SplitBrainOracle(Datacenter datacenter)
    {
        _datacenter = datacenter;
        _history = new(datacenter);
        datacenter.Observed += _history.Record;
        datacenter.Observed += CheckMembers;
        datacenter.NodeExited += (machine, _) =>
        {
            // A member that has stopped itself because of a replacement must remember that, even if it never reaches it again.
            if (machine.Node is not null && _datacenter.Machines.Any(other => IsReplacementOf(machine, other)))
                machine.Directory.IsInformed = true;
        };
    }

    public void OnCreated(IntendedCluster created, Machine machine)
    {
        foreach (var other in _datacenter.Machines.Where(other => other.IsLeader && machine.Reaches(other)))
        {
            if (created.Replaces(other.Cluster!))
                throw ViolationException.SplitBrain($"{created} was accepted, although {machine} reaches the leader of {other.Cluster}");
        }
    }

    public void OnAcknowledged(Write write)
    {
        var application = write.Application;
        if (application.LastWrite is not { } previous) CheckChoice(write);
        else if (!write.Cluster.Continues(previous.Cluster))
            throw ViolationException.SplitBrain($"{write}, which does not replace its {previous.Cluster}");
        else if (_history.FindSteadyReplacement(write.Cluster, write.StartedAt - ClientGracePeriod, application.Site) is { } replacement)
            throw ViolationException.SplitBrain($"{write}, although it has reached {replacement} for {ClientGracePeriod.TotalSeconds} s");
    }

    private static int CountAddresses(Responder[] state, IntendedCluster cluster) => state.Count(node => node.Cluster == cluster);

    private static bool IsReplacementOf(Machine member, Machine other) =>
        member.Directory.Cluster is { } cluster && other.IsVoting && member.Reaches(other) && other.Cluster!.Replaces(cluster);

    /// <summary>Checks a client's first write. The client has chosen at some time since its start, so any state since excuses it.</summary>
    private void CheckChoice(Write write)
    {
        var application = write.Application;
        if (_history.FindSteadyReplacement(write.Cluster, application.StartedAt, application.Site) is { } replacement)
            throw ViolationException.SplitBrain($"{write}, although it has reached {replacement} since its start");

        // The client may have chosen an earlier cluster, and followed its replacement before the write.
        var states = _history.GetStatesSince(application.StartedAt, application.Site);
        var candidates = _datacenter.Clusters.FindAll(write.Cluster.Continues);
        if (write.Cluster.IsFork && !states.Exists(state => candidates.Exists(fork => 2 * CountAddresses(state, fork) > state.Length)))
            throw ViolationException.SplitBrain($"{write}, which never had more than half of its addresses");

        var most = states.Max(state => candidates.Max(candidate => CountAddresses(state, candidate)));
        foreach (var rival in _datacenter.Clusters.Except(candidates).Where(rival => !rival.IsFork && !_datacenter.IsReplaced(rival)))
        {
            var steady = Enumerable.Range(0, states[0].Length)
                .Count(address => states.TrueForAll(state => state[address].Cluster == rival));
            if (steady > 0 && steady >= most) throw ViolationException.SplitBrain($"{write}, although {rival} had as many addresses");
        }
    }

    private void CheckMembers()
    {
        foreach (var member in _datacenter.Machines)
        {
            foreach (var other in _datacenter.Machines)
            {
                var isInContact = member.IsVoting && IsReplacementOf(member, other) && Dials(member, other);
                if (isInContact) _contacts.TryAdd((member, other), _datacenter.Now);
                else _contacts.Remove((member, other));
                if (isInContact && _datacenter.Now - _contacts[(member, other)] > s_memberGracePeriod) member.Directory.IsInformed = true;
            }

            if (member.Directory.IsInformed && member.IsVoting && !member.View!.Core.Leader.IsNone)
                throw ViolationException.SplitBrain($"{member} serves {member.Cluster}, although it has reached a replacement");
        }
    }

    /// <summary>A member dials its peers. A replacement that has yet to grow back also dials the other configured members.</summary>
    private static bool Dials(Machine member, Machine other) => member.View!.Members.Any(peer => peer.Name == other.Name)
        || (member.Cluster is { IsFork: false } cluster && cluster != cluster.Origin);
}
