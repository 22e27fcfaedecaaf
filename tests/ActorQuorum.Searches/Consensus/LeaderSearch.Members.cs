using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Consensus;

/// <content>Membership changes, promotions and bindings.</content>
internal sealed partial class LeaderSearch
{
    private const int GroupPatience = 600_000;

    private readonly Dictionary<long, MembershipChange> _changes = [];
    private ConfigurationInUse? _reported;

    private bool IsSettled => Core.MembershipIndex <= Core.CommitIndex && !Members.IsJoint;

    private void Change(PlayedFollower follower)
    {
        ImmutableArray<Newcomer> added = [.. Enumerable.Range(_random.Next(2, 8), _random.Next(1, 3)).Select(CoreCluster.CreateNewcomer)];
        var change = _random.Pick<MembershipChange>(
            new AttachMembers(added, TimeSpan.FromMilliseconds(_random.Pick(500, 3000))), new AttachMembers(added, AttachMembers.Forever),
            new AddLearners(added), new PromoteMembers([follower.Id]), new DetachMembers([_random.OneIn(6) ? Core.Self : follower.Id]));
        var next = MembershipPlan.For(Members, change, Last + 1).Next;
        var (wasAccepting, wasSettled, wasBusy) = (Core.AcceptsProposals, IsSettled, _changes.Count > 0);
        var lacksMajority = next is { IsJoint: true } && !HasMajority(next, IsHealthy);
        var isNew = Now - _electedAt < ElectionTime;
        _changes[++_request] = change;
        var refusal = Turn(new ChangeMembers(_request, change)).ChangesRefused.Select(r => (MembershipRefusal?)r.Refusal).FirstOrDefault();
        var isJustified = refusal switch
        {
            null => wasAccepting && wasSettled && !wasBusy && !lacksMajority,
            MembershipRefusal.NotLeader => !wasAccepting,
            MembershipRefusal.ChangeInProgress => wasBusy,
            MembershipRefusal.NotReady => !wasBusy && (!wasSettled || (lacksMajority && (isNew || Now - _pausedAt < ElectionTime))),
            MembershipRefusal.NoMajority => lacksMajority && !isNew && Now >= _graceEnd,
            MembershipRefusal.LearnerNotReady => !IsReady(follower),
            _ => next is null,
        };
        Assert.True(isJustified, $"{change} got the refusal '{refusal}'");
        if (refusal is null) Assert.Equal(next!.Find(Core.Self)!.IsVoter, Core.AcceptsProposals);
    }

    private void CheckAnswersToChanges(Effects effects)
    {
        foreach (var refused in effects.ChangesRefused) Assert.True(_changes.Remove(refused.RequestId));
        foreach (var (id, members) in effects.ChangesDone)
        {
            Assert.True(_changes.Remove(id, out var change));
            Assert.Same(Core.MembershipAt(Core.CommitIndex), members);
            Assert.False(members.IsJoint);
            if (change is DetachMembers detach) Assert.Null(members.Find(detach.Members[0]));
            if (change is PromoteMembers promote) Assert.True(members.IsVoter(promote.Members[0]));
        }

        if (!effects.RoleChanges.Exists(change => change.Cause == RoleCause.Detached)) return;
        Assert.True(IsSettled && !Members.IsVoter(Core.Self));
        Assert.Equal(Members.Voters.Any(voter => IsHealthy(_followers[voter.Id])), effects.Messages.OfType<TimeoutNow>().Any());
    }

    private void CheckPromotions(Membership before, bool isRequested)
    {
        foreach (var learner in before.Learners)
        {
            if (Members.Find(learner.Id) is not { } member) continue;
            var follower = _followers[learner.Id];
            var group = Members.Members.Where(other => other.IsPending && other.Session == learner.Session);
            var isForever = learner.Timeout == AttachMembers.Forever;
            if (member.IsVoter)
            {
                Assert.True(IsHealthy(follower) && !IsFarBehind(follower) && HasMajority(Members, IsHealthy) && Core.AcceptsProposals);
                Assert.True(isRequested || (learner.IsPending && (!group.Any() || (isForever && Now - follower.AddedAt >= GroupPatience))));
            }
            else if (!member.IsPending)
            {
                Assert.True(Now - follower.AddedAt >= learner.Timeout.TotalMilliseconds, "a promotion is not cancelled early");
            }
            else if (IsSettled && Core.AcceptsProposals)
            {
                follower.PendingSince ??= Now;
                Assert.True(Now - follower.PendingSince < learner.Timeout.TotalMilliseconds, "a promotion ends with its timeout");
                var isDue = Now - follower.PendingSince >= GroupPatience || group.All(other => IsReady(_followers[other.Id]));
                Assert.False(isDue && IsReady(follower) && HasMajority(Members, IsHealthy), "learners that have caught up are promoted");
            }
        }
    }

    private void CheckConfiguration()
    {
        Assert.True(_reported!.Latest == Members && _reported.IsCommitted == Core.MembershipIndex <= Core.CommitIndex);
        Assert.True(!IsSettled || Members.IsVoter(Core.Self), "a removed leader steps down");
        Assert.True(Core.IsAsFounded == Members.Members.Select(member => member.Id).SequenceEqual(_options.Members));
        foreach (var follower in _followers.Values)
        {
            var isDeparting = _reported.Departing.Any(member => member.Id == follower.Id);
            if (Members.Find(follower.Id) is null) follower.RemovedAt ??= Now;
            var isOver = follower.RemovedAt is null || Now - follower.RemovedAt >= 10 * ElectionTime;
            var known = Math.Min(follower.Acknowledged, Core.CommitIndex);
            if (follower.RemovedAt is not null) follower.RemovalIndex ??= Core.MembershipIndex;
            follower.KnowsRemoval |= known >= follower.RemovalIndex;
            Assert.True(isDeparting == (!isOver && !follower.KnowsRemoval), "a removed member is kept until it can know of its removal");
        }
    }

    private void Introduce(PlayedFollower follower)
    {
        if (!IsLeader || Members.Find(follower.Id) is not { } member) return;
        var isElsewhere = _random.OneIn(3);
        var incarnation = follower.Incarnation - (member.Incarnation > 0 && _random.OneIn(4) ? 1ul : 0);
        var contact = new MemberContact(
            new('n', _random.Pick(1, 2, 256)), isElsewhere ? "elsewhere" : member.Contact.PeerAddress, $"client{_random.Next(9)}");
        var phase = _random.OneIn(5) ? FoundingPhase.Proven : FoundingPhase.Gathering;
        var isTrusted = member.Incarnation == 0
            || (phase != FoundingPhase.Proven && (!isElsewhere || follower.ToldIncarnation == incarnation));
        var isBound = isTrusted && incarnation > member.Incarnation && IsSettled && Core.AcceptsProposals;
        Turn(new Received(new Introduction(0, follower.Id, Core.Self, 1, incarnation, phase, []) { Contact = contact }));
        if (Members.Find(follower.Id) is not { } after) return;
        Assert.Equal(isBound ? incarnation : member.Incarnation, after.Incarnation);
        var isRenamed = isBound && contact.Name.Length < 256;
        Assert.Equal(isRenamed ? contact with { PeerAddress = member.Contact.PeerAddress } : member.Contact, after.Contact);
    }
}
