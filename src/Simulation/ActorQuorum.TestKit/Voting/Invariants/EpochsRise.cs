namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>
/// Invariant of the simulated broadcast election: a machine's epoch (the counterpart of a Raft term) never decreases, even if its node
/// restarts or joins another group.
/// </summary>
internal sealed class EpochsRise : VotingInvariant
{
    private readonly SortedDictionary<int, long> _stored = [];

    public override void Stepped(SimulatedVoter voter, VoterView before, VoterView now)
    {
        var stored = voter.StoredEpoch.Counter;
        var latest = _stored.GetValueOrDefault(voter.Number);
        Require(stored >= latest, $"{voter.Name} remembers {stored} after {latest}");
        _stored[voter.Number] = stored;
        if (before.Id != now.Id || now.Epoch.IsNone) return;
        Require(now.Epoch.Counter >= before.Epoch.Counter, $"{voter.Name} accepts {now.Epoch} after {before.Epoch}");
    }
}
