namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>No node fails, whatever messages it receives.</summary>
internal sealed class NoFailure : VotingInvariant
{
    public void Check(SimulatedVoter voter) => Require(voter.Failure is null, $"{voter.Name} failed: {voter.Failure}");
}
