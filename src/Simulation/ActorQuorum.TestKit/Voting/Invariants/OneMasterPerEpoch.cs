using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>
/// Invariant of the simulated broadcast election: at most one process acts as master in an epoch (the counterpart of a Raft term). Every
/// new master has a higher epoch than all earlier masters of the same <i>formation</i> (an independently bootstrapped group), so epochs can
/// be used as fencing tokens.
/// </summary>
internal sealed class OneMasterPerEpoch : VotingInvariant
{
    private readonly SortedDictionary<FormationId, (long Counter, MemberId Master)> _latest = [];

    public override void Stepped(SimulatedVoter voter, VoterView before, VoterView now)
    {
        if (now.Acting.IsNone || now.Acting == before.Acting) return;
        var (formation, counter) = now.Acting;
        if (_latest.TryGetValue(formation, out var latest))
        {
            Require(
                counter > latest.Counter || (counter == latest.Counter && latest.Master == now.Id),
                $"{voter.Name} is master in epoch {now.Acting}, but {latest.Master} was already master in epoch {latest.Counter}");
        }

        _latest[formation] = (counter, now.Id);
    }
}
