using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>
/// Invariant of the simulated broadcast election: the first master of a newly bootstrapped group (a <i>formation</i>) does not start acting
/// until its discovery window, in which it listens for existing nodes, has elapsed.
/// </summary>
internal sealed class ActsOnceSettled : VotingInvariant
{
    private readonly SortedSet<FormationId> _known = [];

    public override void Stepped(SimulatedVoter voter, VoterView before, VoterView now)
    {
        if (now.Acting.IsNone || now.Acting == before.Acting || !_known.Add(now.Acting.Formation)) return;
        var window = new VotingOptions { Self = voter.Self! }.Discovery;
        Require(voter.Age >= window, $"{voter.Name} founds {now.Acting} after {voter.Age}, before the window of {window} elapsed");
    }
}
