using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>
/// Invariant of the simulated broadcast election: two nodes of the same <i>formation</i> (an independently bootstrapped group) never act as
/// master at the same time, even if their clocks drift and their member lists differ.
/// </summary>
internal sealed class OneActingMaster : VotingInvariant
{
    private readonly SortedDictionary<FormationId, SimulatedVoter> _acting = [];

    public override void Stepped(SimulatedVoter voter, VoterView before, VoterView now)
    {
        if (!voter.IsActing) return;
        var formation = now.Acting.Formation;
        if (_acting.TryGetValue(formation, out var other) && other != voter)
        {
            Require(
                !other.IsActing || other.Core.ActingEpoch.Formation != formation,
                $"{voter.Name} acts in {now.Acting} while {other.Name} acts in {(other.IsRunning ? other.Core.ActingEpoch : default)}");
        }

        _acting[formation] = voter;
    }
}
