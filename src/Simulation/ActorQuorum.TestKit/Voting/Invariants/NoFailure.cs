namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>Invariant of the simulated broadcast election: no node crashes with an exception, whatever messages it receives.</summary>
internal sealed class NoFailure : VotingInvariant
{
    public void Check(SimulatedVoter voter) => Require(voter.Failure is null, $"{voter.Name} failed: {voter.Failure}");
}
