using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.TestKit.Cluster.Invariants.Elections;

/// <summary>
/// Simulator invariant: a member votes at most once per term, even if its data directory, which stores the vote, is replaced.
/// </summary>
/// <remarks>
/// A member with a new directory must not vote in the term in which the cluster accepts that directory, because it may already have voted
/// with the lost one. A member that was restored from a stale copy must not vote once its log shows that the cluster has registered a newer
/// directory. See "Identity" in docs/internals/protocols.md.
/// </remarks>
internal sealed class OneVotePerMember : ClusterInvariant
{
    /// <summary>
    /// The numbers of the nodes that have lost a registered directory, and whose new directory the cluster has not accepted yet.
    /// </summary>
    private readonly SortedSet<int> _awaitingAcceptance = [];

    public override void Wiped(SimulatedNode node)
    {
        if (node.IsDirectoryRegistered) _awaitingAcceptance.Add(node.Number);
    }

    public override void Started(SimulatedNode node, DurableState recovered)
    {
        // Stop tracking a node whose directory the cluster has already registered (Proven). Also stop tracking one that runs on a stale
        // copy of its old directory, which TurnEnded checks instead.
        if (recovered.State.Proven || node.IsOnOldCopy) _awaitingAcceptance.Remove(node.Number);
    }

    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        var core = node.Core;

        // At the moment of acceptance, the node's vote for the current term must already be marked as used.
        if (_awaitingAcceptance.Count > 0 && core.CanVote && _awaitingAcceptance.Remove(node.Number))
            Require(!core.Vote.IsNone || core.Term == 0, $"{node.Name} has a new directory, and could vote again in term {core.Term}");
    }

    public override void TurnEnded(SimulatedNode node, Effects effects)
    {
        // Check only a node that runs on a stale copy, and has applied a configuration that lists a higher incarnation (directory ID) for
        // it.
        if (!node.IsOnOldCopy || node.Core.MembershipAt(node.Core.AppliedIndex).GetIncarnation(node.Id) <= node.Incarnation) return;
        var votes = effects.Messages.Concat(effects.Persist?.OnceDurable ?? [])
            .Any(message => message is RequestVote or RequestVoteReply { IsGranted: true });
        Require(!votes, $"{node.Name} votes in term {node.Core.Term}, although its log shows that its directory was replaced");
    }
}
