using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Files;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// Simulates an operator who keeps changing the membership while other faults occur. Requests go to a random node. New nodes
/// start early, late or never. Removed nodes may keep running for a while, and may return with their old disk or an empty one.
/// </summary>
internal sealed class MemberChanges
{
    private const int MinVoters = 3;
    private const int MaxVoters = 7;
    private const int MaxNodes = 12;
    private static readonly TimeSpan MaxBreak = TimeSpan.FromSeconds(1.2);
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromSeconds(6);
    private readonly SimulatedCluster _cluster;
    private readonly SplitMix64 _random;
    private bool _isStopped;

    public MemberChanges(SimulatedCluster cluster, ulong seed)
    {
        _cluster = cluster;
        _random = new(seed ^ 0x3E3B_E25C_11A6_6E55);
        After(_random.Between(MaxBreak, MaxBreak * 2), Act);
    }

    public void Stop() => _isStopped = true;

    private void Act()
    {
        if (_cluster.Leader is { } leader) Change(leader.Core.Membership);
        After(_random.Between(TimeSpan.Zero, MaxBreak), Act);
    }

    private void Change(Membership members)
    {
        switch (_random.Below(8))
        {
            case 0 or 1 or 2: Grow(members); break;
            case 3 or 4: Shrink(members); break;
            case 5: Learn(members); break;
            case 6: Promote(members); break;
            default: AskForInvalidChange(members); break;
        }
    }

    /// <summary>Adds one or two nodes. The cluster rejects the request if one of them has already been added.</summary>
    private void Grow(Membership members)
    {
        if (members.Voters.Length >= MaxVoters) return;
        var newcomers = NonMembers(members, 1 + (int)_random.Below(2));
        if (newcomers.Count == 0) return;
        Ask(new AttachMembers(SimulatedCluster.NewcomersOf(newcomers), _random.Between(MaxStartDelay, MaxTimeout)));
        foreach (var newcomer in newcomers) StartSometime(newcomer);
    }

    private void Learn(Membership members)
    {
        var newcomers = NonMembers(members, 1);
        if (newcomers.Count == 0) return;
        Ask(new AddLearners(SimulatedCluster.NewcomersOf(newcomers)));
        foreach (var newcomer in newcomers) StartSometime(newcomer);
    }

    private void Promote(Membership members)
    {
        if (members.Learners.Select(member => member.Id).ToList() is { Count: > 0 } learners)
            Ask(new PromoteMembers([learners[(int)_random.Below(learners.Count)]]));
    }

    /// <summary>
    /// Removes a member, which is the leader half of the time. A voter is not removed if too few would remain, or while any voter
    /// is still recovering from a lost disk.
    /// </summary>
    private void Shrink(Membership members)
    {
        var gone = members.Members[(int)_random.Below(members.Members.Length)];
        if (_random.Below(2) == 0 && _cluster.Leader is { } leader && members.Find(leader.Id) is { } leading) gone = leading;
        if (!gone.IsLearner && (members.Voters.Length <= MinVoters || HasLostDisk(members, gone.Id))) return;
        Ask(new DetachMembers([gone.Id]));

        // Half of the removed processes are stopped later. The rest keep running as non-members.
        if (NodeOf(gone.Id) is not { } node || _random.Below(2) == 0) return;
        After(_random.Between(TimeSpan.Zero, MaxStartDelay), () =>
        {
            if (!node.IsRunning || IsMember(node)) return;
            node.IsAway = true;
            _cluster.Crash(node);
        });
    }

    private void AskForInvalidChange(Membership members) => Ask(_random.Below(3) switch
    {
        0 => new DetachMembers([new(4711)]),
        1 => new DetachMembers([.. members.Members.Select(member => member.Id)]),
        _ => new AttachMembers([new(members.Voters[0].Id, MemberContact.Unknown)], MaxTimeout),
    });

    private void Ask(MembershipChange change)
    {
        var nodes = _cluster.Nodes;
        var asked = nodes[(int)_random.Below(nodes.Count)];
        if (asked.IsRunning) _cluster.Change(asked, change);
    }

    private List<SimulatedNode> NonMembers(Membership members, int count)
    {
        var strangers = _cluster.Nodes.Where(node => members.Find(node.Id) is null).ToList();
        while (strangers.Count < count && _cluster.Nodes.Count < MaxNodes) strangers.Add(_cluster.Add());
        while (strangers.Count > count) strangers.RemoveAt((int)_random.Below(strangers.Count));
        return strangers;
    }

    /// <summary>Starts a new node after a random time, or never. A node that ran before has its old disk or an empty one.</summary>
    private void StartSometime(SimulatedNode node)
    {
        if (_random.Below(6) == 0) return;
        After(_random.Between(TimeSpan.Zero, MaxStartDelay), () =>
        {
            if (!node.IsAway || node.SoloNode is not null) return;
            if (node.Incarnation == 0 || _random.Below(2) == 0)
            {
                _cluster.Join(node);
                return;
            }

            node.IsAway = false;
            Restart(node);
        });
    }

    private void Restart(SimulatedNode node)
    {
        if (node.IsAway || node.IsRunning) return;
        try
        {
            if (node.HasProcess) _cluster.Crash(node);
            _cluster.Restart(node);
        }
        catch (DiskFullException)
        {
            // Starting a node also needs disk space. Retry until there is enough.
            _cluster.Crash(node);
            After(MaxBreak, () => Restart(node));
        }
    }

    /// <summary>Whether any voter has lost its disk. The voter being removed is ignored if it is running solo.</summary>
    private bool HasLostDisk(Membership members, MemberId gone) => members.Voters.Select(voter => NodeOf(voter.Id)).Any(
        node => node is not { IsDiskBound: true } && (node?.SoloNode is null || node.Id != gone));

    private bool IsMember(SimulatedNode node) => _cluster.Leader is not { } leader || leader.Core.Membership.Find(node.Id) is not null;

    private SimulatedNode? NodeOf(MemberId id) => _cluster.Nodes.FirstOrDefault(node => node.Id == id);

    private void After(TimeSpan delay, Action action) => _cluster.Simulation.After(delay, () =>
    {
        if (!_isStopped) action();
    });
}
