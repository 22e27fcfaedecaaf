using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>
/// The base class of the safety properties that must hold at every step of a simulated broadcast election. <see cref="VotingInvariantSet"/>
/// calls them.
/// </summary>
internal abstract class VotingInvariant : NamedInvariant
{
    /// <summary>
    /// Called after a step of a running node. <paramref name="before"/> is the previous state, or all empty after a start.
    /// </summary>
    public virtual void Stepped(SimulatedVoter voter, VoterView before, VoterView now)
    {
    }
}
