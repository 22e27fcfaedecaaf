namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>No node fails, whatever messages it receives.</summary>
internal sealed class NoFailure : VotingInvariant
{
    public void Look(SimulatedVoter voter) => Require(voter.Failure is null, $"{voter.Name} failed: {voter.Failure}");
}
