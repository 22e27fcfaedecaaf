using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// Simulates an operator who keeps changing the membership while other faults occur. Requests go to a random node. New nodes
/// start early, late or never. Removed nodes may keep running for a while, and may return with their old disk or an empty one.
/// </summary>
internal sealed class RandomMembershipChanges : SimulatedAgent
{
    private const int MinVoters = 3;
    private const int MaxVoters = 7;
    private const int MaxNodes = 12;
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1.2);
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromSeconds(6);
    private readonly SimulatedCluster _cluster;
    private readonly SplitMix64 _random;

    public RandomMembershipChanges(SimulatedCluster cluster, ulong seed)
        : base(cluster.Simulation)
    {
        _cluster = cluster;
        _random = new(seed ^ 0x3E3B_E25C_11A6_6E55);
        After(_random.Between(MaxPause, MaxPause * 2), MakeNextChange);
    }

    private void MakeNextChange()
    {
        if (_cluster.Leader is { } leader) RequestRandomChange(leader.Core.Membership);
        After(_random.Below(MaxPause), MakeNextChange);
    }

    private void RequestRandomChange(Membership members)
    {
        switch (_random.Below(8))
        {
            case 0 or 1 or 2: Grow(members); break;
            case 3 or 4: Shrink(members); break;
            case 5: Add(members, count: 1, newcomers => new AddLearners(newcomers)); break;
            case 6: Promote(members); break;
            default: RequestInvalidChange(members); break;
        }
    }

    /// <summary>Adds one or two nodes. The cluster rejects the request if one of them has already been added.</summary>
    private void Grow(Membership members)
    {
        if (members.Voters.Length >= MaxVoters) return;
        Add(members, 1 + (int)_random.Below(2), newcomers => new AttachMembers(newcomers, _random.Between(MaxStartDelay, MaxTimeout)));
    }

    private void Add(Membership members, int count, Func<ImmutableArray<Newcomer>, MembershipChange> createChange)
    {
        var nonMembers = _cluster.Nodes.Where(node => members.Find(node.Id) is null).ToList();
        while (nonMembers.Count < count && _cluster.Nodes.Count < MaxNodes) nonMembers.Add(_cluster.Add());
        while (nonMembers.Count > count) nonMembers.RemoveAt((int)_random.Below(nonMembers.Count));
        if (nonMembers.Count == 0) return;
        SendToRandomNode(createChange(SimulatedCluster.ToNewcomers(nonMembers)));
        nonMembers.ForEach(MaybeStartLater);
    }

    private void Promote(Membership members)
    {
        if (members.Learners.Select(member => member.Id).ToList() is { Count: > 0 } learners)
            SendToRandomNode(new PromoteMembers([_random.Pick(learners)]));
    }

    /// <summary>
    /// Removes a member, which is the leader half of the time. A voter is not removed if too few would remain, or while any voter
    /// is still recovering from a lost disk.
    /// </summary>
    private void Shrink(Membership members)
    {
        var target = _random.Pick(members.Members);
        if (_random.OneIn(2) && _cluster.Leader is { } leader && members.Find(leader.Id) is { } leaderMember) target = leaderMember;
        if (!target.IsLearner && (members.Voters.Length <= MinVoters || HasLostDisk(members, target.Id))) return;
        SendToRandomNode(new DetachMembers([target.Id]));

        // Half of the removed processes are stopped later. The rest keep running as non-members.
        if (FindNode(target.Id) is not { } node || _random.OneIn(2)) return;
        After(_random.Below(MaxStartDelay), () =>
        {
            // Without a leader the membership is unknown, and every running node counts as a member.
            if (!node.IsRunning || _cluster.Members.Contains(node)) return;
            node.IsOutOfService = true;
            _cluster.Crash(node);
        });
    }

    /// <summary>
    /// Requests a change that the cluster must reject: removing an unknown member, removing all members, or adding an existing voter.
    /// </summary>
    private void RequestInvalidChange(Membership members) => SendToRandomNode(_random.Below(3) switch
    {
        0 => new DetachMembers([new(4711)]),
        1 => new DetachMembers([.. members.Members.Select(member => member.Id)]),
        _ => new AttachMembers([new(members.Voters[0].Id, MemberContact.Unknown)], MaxTimeout),
    });

    private void SendToRandomNode(MembershipChange change)
    {
        var node = _random.Pick(_cluster.Nodes);
        if (node.IsRunning) _cluster.RequestMembershipChange(node, change);
    }

    /// <summary>
    /// Usually starts an added node after a random delay, but sometimes leaves it stopped. A former member may keep its old disk. A node is
    /// skipped if it is already in service, or if its disk is in use by a separate single-node cluster (<c>SoloNode</c>).
    /// </summary>
    private void MaybeStartLater(SimulatedNode node)
    {
        if (_random.OneIn(6)) return;
        After(_random.Below(MaxStartDelay), () =>
        {
            if (!node.IsOutOfService || node.SoloNode is not null) return;

            // A node without an incarnation (data directory ID) has never run, so it has no old disk to keep.
            if (node.Incarnation == 0 || _random.OneIn(2))
            {
                _cluster.Join(node);
                return;
            }

            node.IsOutOfService = false;
            Restart(node);
        });
    }

    private void Restart(SimulatedNode node)
    {
        if (node.IsOutOfService || node.IsRunning) return;
        try
        {
            if (node.HasProcess) _cluster.Crash(node);
            _cluster.Restart(node);
        }
        catch (DiskFullException)
        {
            // Starting a node also needs disk space. Retry until there is enough.
            _cluster.Crash(node);
            After(MaxPause, () => Restart(node));
        }
    }

    /// <summary>
    /// Whether any voter has lost its disk, which shows in a data directory that the cluster has not registered yet. The voter being
    /// removed is ignored if it has left to run as a single-node cluster (<c>SoloNode</c>).
    /// </summary>
    private bool HasLostDisk(Membership members, MemberId removedId) => members.Voters.Select(voter => FindNode(voter.Id)).Any(
        node => node is not { IsDirectoryRegistered: true } && (node?.SoloNode is null || node.Id != removedId));

    private SimulatedNode? FindNode(MemberId id) => _cluster.Nodes.FirstOrDefault(node => node.Id == id);
}
