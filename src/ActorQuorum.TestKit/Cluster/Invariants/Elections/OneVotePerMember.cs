using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Turns;

namespace ActorQuorum.TestKit.Cluster.Invariants.Elections;

/// <summary>
/// A member has one vote per term, however often its data directory is replaced (docs/internals/protocols.md, "Identity"). A new directory
/// has no vote in the term in which it is accepted. An old directory has none once its log shows that it was replaced.
/// </summary>
internal sealed class OneVotePerMember : ClusterInvariant
{
    private readonly SortedSet<int> _awaitingAcceptance = [];

    public override void Wiped(SimulatedNode node)
    {
        if (node.IsDiskBound) _awaitingAcceptance.Add(node.Number);
    }

    public override void Started(SimulatedNode node, DurableState recovered)
    {
        // An old copy is not a new directory, even if it was copied before the cluster was founded.
        if (recovered.State.Proven || node.IsOnOldCopy) _awaitingAcceptance.Remove(node.Number);
    }

    public override void Handled(SimulatedNode node, TimeSpan now, RaftInput input)
    {
        var core = node.Core;
        if (_awaitingAcceptance.Count > 0 && core.CanVote && _awaitingAcceptance.Remove(node.Number))
            Require(!core.Vote.IsNone || core.Term == 0, $"{node.Name} has a new directory, and could vote again in term {core.Term}");
    }

    public override void TurnEnded(SimulatedNode node, Effects effects)
    {
        if (!node.IsOnOldCopy || node.Core.MembershipAt(node.Core.AppliedIndex).GetIncarnation(node.Id) <= node.Incarnation) return;
        var votes = effects.Messages.Concat(effects.Persist?.OnceDurable ?? [])
            .Any(message => message is RequestVote or RequestVoteReply { IsGranted: true });
        Require(!votes, $"{node.Name} votes in term {node.Core.Term}, although its log shows that its directory was replaced");
    }
}
