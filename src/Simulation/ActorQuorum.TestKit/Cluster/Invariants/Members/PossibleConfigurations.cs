using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.TestKit.Cluster.Invariants.Replication;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Members;

/// <summary>
/// Tracks the configurations on which a simulated cluster may still depend: the latest committed one, and those that a later leader could
/// commit. It checks nothing itself. Faults and liveness checks use it, because the members' own views differ during a membership change.
/// </summary>
internal sealed class PossibleConfigurations(CommittedIsDurable committed) : ClusterInvariant
{
    private readonly Dictionary<Membership, long> _appended = new(ReferenceEqualityComparer.Instance);
    private int _readCount;

    /// <summary>The latest committed configuration, or else the initial members. Null until the cluster is bootstrapped.</summary>
    public Membership? Committed { get; private set; }

    /// <summary>The configurations that are in some log, even that of a stopped node, beyond the last committed entry.</summary>
    public IEnumerable<Membership> Uncommitted => _appended.Where(pair => IsUndecided(pair.Value)).Select(pair => pair.Key);

    /// <summary>Whether a running node's latest configuration is not committed yet, but could still be.</summary>
    public bool HasUncommitted(SimulatedNode node) => IsUndecided(node.Core.MembershipIndex);

    public override void Changed(SimulatedNode node, CoreView before)
    {
        for (; _readCount < committed.Entries.Count; _readCount++)
            if (committed.Entries[_readCount].Entry is { Kind: EntryKind.Configuration } entry)
                Committed = Membership.Decode(entry.Payload.Span);
        if (HasUncommitted(node)) _appended[node.Core.Membership] = node.Core.MembershipIndex;
        else if (node.CanVote) Committed ??= node.Core.Membership;
    }

    private bool IsUndecided(long index) => index > committed.Entries.Count;
}
