using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// Simulates an operator who keeps changing the membership while other faults occur. Requests go to a random node. New nodes
/// start early, late or never. Removed nodes may keep running for a while, and may return with their old disk or an empty one. Half of the
/// seeds keep the cluster so small that it often shrinks to one voter and grows again.
/// </summary>
internal sealed class RandomMembershipChanges : SimulatedAgent
{
    private const int MaxNodes = 12;
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1.2);
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromSeconds(6);
    private readonly SimulatedCluster _cluster;
    private readonly SplitMix64 _random;

    /// <summary>The number of voters from which the operator removes members instead of adding them.</summary>
    private readonly int _maxVoters;

    public RandomMembershipChanges(SimulatedCluster cluster, ulong seed)
        : base(cluster.Simulation)
    {
        _cluster = cluster;
        _random = new(seed ^ 0x3E3B_E25C_11A6_6E55);
        _maxVoters = new SplitMix64(seed ^ 0x5A11_0735).Pick(2, 3, 7, 7);
        cluster.ExpectsMembershipChanges = true;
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
            case 0 or 1 or 2 when members.Voters.Length < _maxVoters: Grow(members); break;
            case 0 or 1 or 2 or 3 or 4: Shrink(members); break;
            case 5: Add(members, count: 1, newcomers => new AddLearners(newcomers)); break;
            case 6: Promote(members); break;
            default: RequestInvalidChange(members); break;
        }
    }

    /// <summary>Adds one or two nodes. The cluster rejects the request if one of them has already been added.</summary>
    private void Grow(Membership members) =>
        Add(members, 1 + (int)_random.Below(2), newcomers => new AttachMembers(newcomers, _random.Between(MaxStartDelay, MaxTimeout)));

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
        if (members.Learners.Select(member => member.Id).ToList() is not { Count: > 0 } learners) return;
        ImmutableArray<MemberId> promoted = [_random.Pick(learners)];
        TryChangeVoters(new PromoteMembers(promoted), promoted);
    }

    /// <summary>
    /// Removes a member, which is the leader half of the time, and sometimes further voters with it. The cluster rejects the request if no
    /// voter would remain.
    /// </summary>
    private void Shrink(Membership members)
    {
        var target = _random.Pick(members.Members).Id;
        if (_random.OneIn(2) && _cluster.Leader is { } leader) target = leader.Id;
        ImmutableArray<MemberId> removed = _random.OneIn(4)
            ? [target, .. members.Voters.Select(voter => voter.Id).Where(id => id != target && _random.OneIn(2))]
            : [target];
        if (!TryChangeVoters(new DetachMembers(removed), removed)) return;

        // Half of the removed processes are stopped later. The rest keep running as non-members.
        foreach (var node in _cluster.Nodes.Where(node => removed.Contains(node.Id) && _random.OneIn(2)))
            After(_random.Below(MaxStartDelay), () => StopIfRemoved(node));
    }

    /// <summary>Stops a node for good, unless the cluster may still need it for a majority because its removal is not committed.</summary>
    private void StopIfRemoved(SimulatedNode node)
    {
        var configurations = _cluster.Invariants.Configurations;
        if (!node.IsRunning || configurations.Uncommitted.Append(configurations.Committed!).Any(each => each.Find(node.Id) is not null))
            return;
        node.IsOutOfService = true;
        _cluster.Crash(node);
    }

    /// <summary>
    /// Requests a change that the cluster must reject: removing an unknown member, removing all members, or adding an existing voter.
    /// </summary>
    private void RequestInvalidChange(Membership members)
    {
        ImmutableArray<MemberId> all = [.. members.Members.Select(member => member.Id)];
        switch (_random.Below(3))
        {
            case 0: SendToRandomNode(new DetachMembers([new(4711)])); break;

            // The request becomes valid if another voter joins before it arrives.
            case 1: TryChangeVoters(new DetachMembers(all), all); break;
            default: SendToRandomNode(new AttachMembers([new(members.Voters[0].Id, MemberContact.Unknown)], MaxTimeout)); break;
        }
    }

    /// <summary>Requests the removal or promotion of members, unless that could exceed the <see cref="DataLossLimit"/>.</summary>
    private bool TryChangeVoters(MembershipChange change, ImmutableArray<MemberId> members)
    {
        if (!_cluster.DataLossLimit.AllowsChangeOf(members) || SendToRandomNode(change) is not { } request) return false;
        _cluster.DataLossLimit.Expect(request, members);
        return true;
    }

    /// <summary>Sends the request to a random running node: half of the time a member, and otherwise any node.</summary>
    private SimulatedRequest? SendToRandomNode(MembershipChange change)
    {
        var node = _random.Pick(_random.OneIn(2) && _cluster.Members is [_, ..] members ? members : _cluster.Nodes);
        return node.IsRunning ? _cluster.RequestMembershipChange(node, change) : null;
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
}
