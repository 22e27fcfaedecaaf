using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.TestKit.Cluster;

// Membership changes of the simulated cluster: adding, promoting and removing nodes.
public sealed partial class SimulatedCluster
{
    private const int MaxNodes = 15;
    private static readonly TimeSpan s_catchUpTimeout = TimeSpan.FromMinutes(10);

    /// <summary>The running nodes that are members in the leader's configuration; all running nodes if there is no leader.</summary>
    public IReadOnlyList<SimulatedNode> Members =>
        [.. _nodes.Where(node => node.IsRunning && (Leader is not { } leader || leader.Core.Membership.Find(node.Id) is not null))];

    /// <summary>The names of the voters in the leader's configuration, in order; empty if there is no leader.</summary>
    public IReadOnlyList<string> Voters =>
        [.. _nodes.Where(node => Leader?.Core.Membership.Find(node.Id) is { IsVoter: true }).Select(node => node.Name)];

    /// <summary>Creates a node that is not yet running or a member. See <see cref="Attach"/> and <see cref="Join"/>.</summary>
    /// <returns>The node, which is named after its number: n4, n5 and so on.</returns>
    public SimulatedNode Add()
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(_nodes.Count, MaxNodes);
        var number = _nodes.Count + 1;
        while (Names.Contains(CreateContact(number).Name)) number++;
        var member = CreateContact(number);
        var node = _createNode(member, [member]);
        node.IsOutOfService = true;
        _nodes.Add(node);
        return node;
    }

    /// <summary>Starts a newly added member with an empty disk.</summary>
    /// <param name="node">The node.</param>
    public void Join(SimulatedNode node)
    {
        RequireCrashed(node);
        RequireInCluster(node);
        TraceFault($"join {node.Name}");
        if (node.HasProcess) Crash(node);
        node.WipeDisk();
        PrepareToJoin(node);
        node.IsOutOfService = false;
        Coverage.Joins++;
        node.Start();
    }

    /// <summary>Sends a request to add members. They become voters once they have caught up.</summary>
    /// <param name="asked">The node that receives the request.</param>
    /// <param name="newcomers">The nodes to add.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest Attach(SimulatedNode asked, params SimulatedNode[] newcomers) =>
        RequestMembershipChange(asked, new AttachMembers(ToNewcomers(newcomers), s_catchUpTimeout));

    /// <summary>Sends a request to add learners.</summary>
    /// <param name="asked">The node that receives the request.</param>
    /// <param name="newcomers">The nodes to add.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest AttachLearners(SimulatedNode asked, params SimulatedNode[] newcomers) =>
        RequestMembershipChange(asked, new AddLearners(ToNewcomers(newcomers)));

    /// <summary>Sends a request to turn learners into voters.</summary>
    /// <param name="asked">The node that receives the request.</param>
    /// <param name="learners">The learners.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest Promote(SimulatedNode asked, params SimulatedNode[] learners) =>
        RequestMembershipChange(asked, new PromoteMembers([.. learners.Select(node => node.Id)]));

    /// <summary>Sends a request to remove members.</summary>
    /// <param name="asked">The node that receives the request.</param>
    /// <param name="members">The members.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest Detach(SimulatedNode asked, params SimulatedNode[] members) =>
        RequestMembershipChange(asked, new DetachMembers([.. members.Select(node => node.Id)]));

    /// <summary>Runs until a membership change request completes.</summary>
    /// <param name="change">The change.</param>
    /// <param name="withinSeconds">The timeout in virtual seconds.</param>
    /// <exception cref="TimeoutException">The request did not complete in time.</exception>
    public void RunUntilEnded(SimulatedRequest change, double withinSeconds = 10)
    {
        ArgumentNullException.ThrowIfNull(change);
        RunUntil(() => change.IsEnded, "the request has a response", withinSeconds);
    }

    /// <summary>Runs until no membership change is in progress or pending.</summary>
    /// <param name="withinSeconds">The timeout in virtual seconds.</param>
    /// <exception cref="TimeoutException">A change was still in progress after this time.</exception>
    public void RunUntilSettled(double withinSeconds = 10) => RunUntil(() => IsSettled, "the membership is stable", withinSeconds);

    /// <summary>Whether the leader's configuration is committed, is not joint, and has no pending promotion.</summary>
    internal bool IsSettled =>
        Leader is { Core: var core } && core.MembershipIndex <= core.CommitIndex && !core.Membership.IsJoint
        && core.Membership.Members.All(member => !member.IsPending);

    internal DataLossLimit DataLossLimit => field ??= new(this);

    /// <summary>Whether a simulated operator changes the membership during the run.</summary>
    internal bool ExpectsMembershipChanges { get; set; }

    /// <summary>
    /// Whether there are at least three voters, no membership change is in progress, and all members run with intact data and can vote.
    /// Faults that go beyond the manual's assumptions need this.
    /// </summary>
    internal bool AreAllMembersHealthy =>
        Leader is { Core.Membership: { Voters.Length: > 2 } membership } && IsSettled && !HasCorruption
        && membership.Members.All(member => _nodes.Exists(
            node => node.Id == member.Id && node.IsRunning && node.CanVote && DataLossLimit.GetLoss(node, membership) == DataLoss.None));

    /// <summary>
    /// Configures the node to join the existing cluster at its next start instead of bootstrapping a new one. All nodes are listed as its
    /// peers.
    /// </summary>
    internal void PrepareToJoin(SimulatedNode node) =>
        node.JoinAs(_nodes[0].Identity.ClusterId, [.. _nodes.Select(other => other.Identity.Self)]);

    internal SimulatedRequest RequestMembershipChange(SimulatedNode node, MembershipChange change, double timeoutSeconds = 5)
    {
        TraceFault($"{node.Name} is asked for {change.GetType().Name}");
        return Send(node, RequestKind.Change, Consistency.Serializable, change.Encode(), timeoutSeconds);
    }

    internal static ImmutableArray<Newcomer> ToNewcomers(IEnumerable<SimulatedNode> nodes) =>
        [.. nodes.Select(node => node.Identity.Self)
            .Select(self => new Newcomer(self.Id, new(self.Name, self.PeerAddress, self.ClientAddress)))];
}
