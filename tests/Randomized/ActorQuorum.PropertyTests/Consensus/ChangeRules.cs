using System.Collections.Immutable;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.Consensus.LoneCore;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>A leader answers each membership change once, and refuses it only for a true reason.</summary>
internal sealed class ChangeRules(LeaderTerm term, TenureRules tenure, Random random, Func<RaftInput, Effects> turn)
{
    private readonly Dictionary<long, MembershipChange> _changes = [];

    public int OpenCount => _changes.Count;

    private RaftCore Core => term.Core;

    public void Change(FakeFollower follower)
    {
        ImmutableArray<Newcomer> added = [.. Enumerable.Range(random.Next(2, 8), random.Next(1, 3)).Select(CoreCluster.CreateNewcomer)];
        var change = random.Pick<MembershipChange>(
            new AttachMembers(added, TimeSpan.FromMilliseconds(random.Pick(500, 3000))), new AttachMembers(added, AttachMembers.Forever),
            new AddLearners(added), new PromoteMembers([follower.Id]), new DetachMembers([random.OneIn(6) ? Core.Self : follower.Id]));
        var next = MembershipPlan.For(term.Members, change, term.Last + 1).Next;
        var (wasAccepting, wasSettled, wasBusy) = (Core.AcceptsProposals, term.IsSettled, _changes.Count > 0);
        var lacksMajority = next is { IsJoint: true } && !term.HasMajority(next, term.IsHealthy);
        var isNew = term.Now - term.ElectedAt < ElectionTime;
        _changes[++term.LastRequest] = change;
        var refusal = turn(new ChangeMembers(term.LastRequest, change)).ChangesRefused
            .Select(r => (MembershipRejection?)r.Refusal).FirstOrDefault();
        var isJustified = refusal switch
        {
            null => wasAccepting && wasSettled && !wasBusy && !lacksMajority,
            MembershipRejection.NotLeader => !wasAccepting,
            MembershipRejection.ChangeInProgress => wasBusy,
            MembershipRejection.NotReady =>
                !wasBusy && (!wasSettled || (lacksMajority && (isNew || term.Now - tenure.PausedAt < ElectionTime))),
            MembershipRejection.NoMajority => lacksMajority && !isNew && term.Now >= tenure.GraceEnd,
            MembershipRejection.LearnerNotReady => !term.IsReady(follower),
            _ => next is null,
        };
        Check.That(isJustified, $"{change} got the refusal '{refusal}'", term);
        if (refusal is null) Check.Equal(next!.Find(Core.Self)!.IsVoter, Core.AcceptsProposals, term);
    }

    public void CheckAnswersToChanges(Effects effects)
    {
        foreach (var refused in effects.ChangesRefused) Check.That(_changes.Remove(refused.RequestId), term);
        foreach (var (id, members) in effects.ChangesDone)
        {
            Check.That(_changes.Remove(id, out var change), term);
            Assert.Same(Core.MembershipAt(Core.CommitIndex), members);
            Check.That(!members.IsJoint, term);
            if (change is DetachMembers detach) members.Find(detach.Members[0]).ShouldBeNull();
            if (change is PromoteMembers promote) Check.That(members.IsVoter(promote.Members[0]), term);
        }

        if (!effects.RoleChanges.Exists(change => change.Cause == RoleCause.Detached)) return;
        Check.That(term.IsSettled, term);
        Check.That(!term.Members.IsVoter(Core.Self), term);
        term.Members.Members.Select(member => member.Id).Except(effects.Messages.OfType<Heartbeat>().Select(beat => beat.To))
            .ShouldBeEmpty();
        Check.Equal(
            term.Members.Voters.Any(voter => term.IsHealthy(term.Followers[voter.Id])), effects.Messages.OfType<TimeoutNow>().Any(), term);
    }
}
