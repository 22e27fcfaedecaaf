using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>The first master of a newly formed group does not start acting until its discovery window has elapsed.</summary>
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
