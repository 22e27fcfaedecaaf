using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Consensus;

/// <content>Reads, health, and the end of the leadership.</content>
internal sealed partial class LeaderSearch
{
    private readonly Dictionary<long, (long Round, long Committed, MemberId Witness)> _reads = [];
    private readonly long _electedAt;
    private long _round;
    private long _tickedAt;
    private long _majorityAt;
    private long _pausedAt = int.MinValue;
    private long _graceEnd;
    private bool _wasLate;
    private long? _transferSince;
    private List<PlayedFollower>? _successors;

    private bool Counts(PlayedFollower follower) => follower.ToldProven && follower.ToldIncarnation == Members.GetIncarnation(follower.Id);

    private bool IsHealthy(PlayedFollower follower) => Counts(follower) && Now - follower.HeardAt < ElectionTime;

    private bool IsReady(PlayedFollower follower) => IsHealthy(follower) && follower.Acknowledged == Last;

    private bool IsFarBehind(PlayedFollower follower) =>
        follower.Acknowledged < Last && Now - _appendedAt[(int)follower.Acknowledged] > 2 * ElectionTime;

    private bool HasMajority(Membership members, Func<PlayedFollower, bool> holds, bool holdsForLeader = true) =>
        members.IsQuorum(id => id == Core.Self ? holdsForLeader : holds(_followers[id]));

    private void Read(PlayedFollower sender)
    {
        var witness = new ReadWitness(sender.Id, sender.Incarnation, _random.Next(3));
        var isValid = witness.Term == 1 && sender.Incarnation == sender.ToldIncarnation;
        _reads[++_request] = (_round, Core.CommitIndex, isValid ? sender.Id : MemberId.None);
        Turn(new Read(_request) { CanWait = _random.OneIn(2), Witness = witness });
    }

    private void CheckReads(Effects effects, Membership before)
    {
        foreach (var refused in effects.Refused) Assert.False(_reads.Remove(refused.RequestId) && IsLeader);
        foreach (var ready in effects.Reads)
        foreach (var id in ready.RequestIds)
        {
            Assert.True(_reads.Remove(id, out var read), "a read is answered once");
            Assert.InRange(ready.Index, Math.Max(1, read.Committed), Core.CommitIndex);
            Assert.True(before != Members || HasMajority(Members, f => Counts(f) && (f.Round > read.Round || f.Id == read.Witness)));
        }
    }

    private void CheckTick()
    {
        var isLate = Now - _tickedAt > ElectionTime / 2;
        if (isLate && !_wasLate && Now - _pausedAt >= 2 * ElectionTime) _graceEnd = Now + ElectionTime;
        if (isLate) _pausedAt = Now;
        (_tickedAt, _wasLate) = (Now, isLate);
        if (HasMajority(Members, IsHealthy) || Now < _graceEnd || Now - _electedAt < ElectionTime)
        {
            Assert.True(IsLeader, "a leader stays while it has a majority, and just after a pause");
            _majorityAt = Now;
        }

        if (Now - Math.Max(_majorityAt, _pausedAt) > ElectionTime) Assert.False(IsLeader, "a leader without a majority steps down");
    }

    private void CheckHealth()
    {
        var voters = _followers.Values.Where(follower => Members.IsVoter(follower.Id));
        if (Core.AreAllVotersHealthy(_node.Time)) Assert.True(voters.All(voter => IsHealthy(voter) && !IsFarBehind(voter)));
        else Assert.False(voters.All(IsReady));
    }

    private void HandOver(MemberId wanted)
    {
        var able = _followers.Values
            .Where(f => IsHealthy(f) && Members.Find(f.Id)?.IsVoter == true && (wanted.IsNone || wanted == f.Id)).ToList();
        var wasAccepting = Core.AcceptsProposals;
        if (wasAccepting) _successors = able.FindAll(follower => !able.Exists(other => IsBetter(other, follower)));
        Turn(new HandOver(wanted));
        if (IsLeader) Assert.Equal(wasAccepting && able.Count == 0, Core.AcceptsProposals);

        bool IsBetter(PlayedFollower one, PlayedFollower other) => one.Acknowledged >= Core.CommitIndex
            && (one.ToldPriority == other.ToldPriority
                ? one.Acknowledged > other.Acknowledged
                : one.ToldPriority > other.ToldPriority && able.Exists(follower => follower.ToldCandidacy));
    }

    private void CheckTransfer(RaftInput input, Effects effects)
    {
        var lastBefore = Last - (effects.Persist?.Entries.Length ?? 0);
        foreach (var order in effects.Messages.OfType<TimeoutNow>())
        {
            Assert.False(Core.AcceptsProposals);
            Assert.Equal(lastBefore, _followers[order.To].Acknowledged);
            if (_successors is not null) Assert.Contains(_followers[order.To], _successors);
            _successors = null;
        }

        if (Core.AcceptsProposals)
        {
            Assert.False(Now - _transferSince < ElectionTime, "a successor has one election timeout");
            (_transferSince, _successors) = (null, null);
            return;
        }

        Assert.True(_transferSince is not null || input is not Tick || _pausedAt == Now, "a healthy leader hands over only on request");
        _transferSince ??= Now;
        Assert.True(Now - _transferSince < ElectionTime, "a transfer that fails is cancelled");
        Assert.False(_successors?.TrueForAll(IsReady) ?? false, "a successor that has all entries is told to start");
    }
}
