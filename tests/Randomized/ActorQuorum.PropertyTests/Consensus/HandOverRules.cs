using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using static ActorQuorum.PropertyTests.Consensus.LoneCore;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>On request, a leader transfers its leadership to its best successor within one election timeout.</summary>
internal sealed class HandOverRules(LeaderTerm term, TenureRules tenure, Func<RaftInput, Effects> turn)
{
    private long? _transferSince;
    private List<FakeFollower>? _successors;

    private RaftCore Core => term.Core;

    public void HandOver(MemberId wanted)
    {
        var able = term.Followers.Values
            .Where(f => term.IsHealthy(f) && term.Members.Find(f.Id)?.IsVoter == true && (wanted.IsNone || wanted == f.Id)).ToList();
        var wasAccepting = Core.AcceptsProposals;
        if (wasAccepting) _successors = able.FindAll(follower => !able.Exists(other => IsBetter(other, follower)));
        turn(new HandOver(wanted));
        if (term.IsLeader) Check.Equal(wasAccepting && able.Count == 0, Core.AcceptsProposals, term);

        bool IsBetter(FakeFollower one, FakeFollower other) => one.Acknowledged >= Core.CommitIndex
            && (one.ToldPriority == other.ToldPriority
                ? one.Acknowledged > other.Acknowledged
                : one.ToldPriority > other.ToldPriority && able.Exists(follower => follower.ToldCandidacy));
    }

    public void CheckTransfer(RaftInput input, Effects effects)
    {
        var lastBefore = term.Last - (effects.Persist?.Entries.Length ?? 0);
        foreach (var order in effects.Messages.OfType<TimeoutNow>())
        {
            Check.That(!Core.AcceptsProposals, term);
            Check.Equal(lastBefore, term.Followers[order.To].Acknowledged, term);
            if (_successors is not null) Assert.Contains(term.Followers[order.To], _successors);
            _successors = null;
        }

        if (Core.AcceptsProposals)
        {
            Check.That(!(term.Now - _transferSince < ElectionTime), "a successor has one election timeout", term);
            (_transferSince, _successors) = (null, null);
            return;
        }

        Check.That(
            _transferSince is not null || input is not Tick || tenure.PausedAt == term.Now, "a healthy leader hands over only on request",
            term);
        _transferSince ??= term.Now;
        Check.That(term.Now - _transferSince < ElectionTime, "a transfer that fails is cancelled", term);
        Check.That(!(_successors?.TrueForAll(term.IsReady) ?? false), "a successor that has all entries is told to start", term);
    }
}
