using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>
/// At most one process acts as master in an epoch. Every new master has a higher epoch than all earlier masters with the same
/// <see cref="FormationId"/>, so epochs can be used as fencing tokens.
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
