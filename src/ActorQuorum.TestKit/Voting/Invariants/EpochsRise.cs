namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>The epoch on a machine never decreases, even across restarts and formations.</summary>
internal sealed class EpochsRise : VotingInvariant
{
    private readonly SortedDictionary<int, long> _kept = [];

    public override void Stepped(SimulatedVoter voter, VoterView before, VoterView now)
    {
        var kept = voter.Kept.Counter;
        var latest = _kept.GetValueOrDefault(voter.Number);
        Require(kept >= latest, $"{voter.Name} remembers {kept} after {latest}");
        _kept[voter.Number] = kept;
        if (before.Start != now.Start || now.Epoch.IsNone) return;
        Require(now.Epoch.Counter >= before.Epoch.Counter, $"{voter.Name} accepts {now.Epoch} after {before.Epoch}");
    }
}
