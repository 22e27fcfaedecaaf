using static ActorQuorum.PropertyTests.Consensus.LoneCore;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>A leader stays exactly while it has a majority, and knows the health of its voters.</summary>
internal sealed class TenureRules(LeaderTerm term)
{
    private long _tickedAt = term.ElectedAt - 50;
    private long _majorityAt = term.ElectedAt;
    private bool _wasLate;

    public long PausedAt { get; private set; } = int.MinValue;
    public long GraceEnd { get; private set; }

    public void CheckTick()
    {
        var isLate = term.Now - _tickedAt > ElectionTime / 2;
        if (isLate && !_wasLate && term.Now - PausedAt >= 2 * ElectionTime) GraceEnd = term.Now + ElectionTime;
        if (isLate) PausedAt = term.Now;
        (_tickedAt, _wasLate) = (term.Now, isLate);
        if (term.HasMajority(term.Members, term.IsHealthy) || term.Now < GraceEnd || term.Now - term.ElectedAt < ElectionTime)
        {
            Check.That(term.IsLeader, "a leader stays while it has a majority, and just after a pause", term);
            _majorityAt = term.Now;
        }

        if (term.Now - Math.Max(_majorityAt, PausedAt) > ElectionTime)
            Check.That(!term.IsLeader, "a leader without a majority steps down", term);
    }

    public void CheckHealth()
    {
        var voters = term.Followers.Values.Where(follower => term.Members.IsVoter(follower.Id));
        if (term.Core.AreAllVotersHealthy(term.Node.Time))
            Check.That(voters.All(voter => term.IsHealthy(voter) && !term.IsFarBehind(voter)), term);
        else
            Check.That(!voters.All(term.IsReady), term);
    }
}
