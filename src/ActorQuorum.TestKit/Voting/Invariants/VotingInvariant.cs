namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>A condition that must be true at every step of a simulated constant election.</summary>
internal abstract class VotingInvariant
{
    /// <summary>
    /// Called after a step of a running node. <paramref name="before"/> is the previous state, or all empty after a start.
    /// </summary>
    public virtual void Stepped(SimulatedVoter voter, VoterView before, VoterView now)
    {
    }

    protected void Require(bool condition, FormattableString failureMessage)
    {
        if (!condition) throw new GuaranteeViolationException(GetType().Name, FormattableString.Invariant(failureMessage));
    }
}
