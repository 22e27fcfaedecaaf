using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.Consensus.LoneCore;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>When a leader binds, promotes and forgets a member.</summary>
internal sealed class MemberRules(LeaderTerm term, Random random, Func<RaftInput, Effects> turn)
{
    private const int GroupPatience = 600_000;

    private RaftCore Core => term.Core;

    public void Introduce(FakeFollower follower)
    {
        if (!term.IsLeader || term.Members.Find(follower.Id) is not { } member) return;
        var isElsewhere = random.OneIn(3);
        var incarnation = follower.Incarnation - (member.Incarnation > 0 && random.OneIn(4) ? 1ul : 0);
        var contact = new MemberContact(
            new('n', random.Pick(1, 2, 256)), isElsewhere ? "elsewhere" : member.Contact.PeerAddress, $"client{random.Next(9)}");
        var phase = random.OneIn(5) ? FoundingPhase.Proven : FoundingPhase.Gathering;
        var isTrusted = member.Incarnation == 0
            || (phase != FoundingPhase.Proven && (!isElsewhere || follower.ToldIncarnation == incarnation));
        var isBound = isTrusted && incarnation > member.Incarnation && term.IsSettled && Core.AcceptsProposals;
        turn(new Received(new Introduction(0, follower.Id, Core.Self, 1, incarnation, phase, []) { Contact = contact }));
        if (term.Members.Find(follower.Id) is not { } after) return;
        Check.Equal(isBound ? incarnation : member.Incarnation, after.Incarnation, term);
        var isRenamed = isBound && contact.Name.Length < 256;
        Check.Equal(isRenamed ? contact with { PeerAddress = member.Contact.PeerAddress } : member.Contact, after.Contact, term);
    }

    /// <summary>Any answer binds a new member that has kept a proven data directory. All others must introduce themselves.</summary>
    public void Answer(FakeFollower follower, RaftMessage reply)
    {
        var before = term.Members.GetIncarnation(follower.Id);
        var isBound = before == 0 && follower.IsProven && term.IsSettled && Core.AcceptsProposals;
        turn(new Received(reply));
        if (term.Members.Find(follower.Id) is { } after) Check.Equal(isBound ? follower.Incarnation : before, after.Incarnation, term);
    }

    public void CheckPromotions(Membership before, bool isRequested)
    {
        foreach (var learner in before.Learners)
        {
            if (term.Members.Find(learner.Id) is not { } member) continue;
            var follower = term.Followers[learner.Id];
            var group = term.Members.Members.Where(other => other.IsPending && other.Session == learner.Session);
            var isForever = learner.Timeout == AttachMembers.Forever;
            if (member.IsVoter)
            {
                Check.That(term.IsHealthy(follower), term);
                Check.That(!term.IsFarBehind(follower), term);
                Check.That(term.HasMajority(term.Members, term.IsHealthy), term);
                Check.That(Core.AcceptsProposals, term);
                var mayGoAlone = isForever && term.Now - follower.AddedAt >= GroupPatience;
                Check.That(isRequested || (learner.IsPending && (!group.Any() || mayGoAlone)), term);
            }
            else if (!member.IsPending)
            {
                Check.AtLeast(term.Now - follower.AddedAt, learner.Timeout.TotalMilliseconds, "a promotion is not cancelled early");
            }
            else if (term.IsSettled && Core.AcceptsProposals)
            {
                follower.PendingSince ??= term.Now;
                Check.That(term.Now - follower.PendingSince < learner.Timeout.TotalMilliseconds, "a promotion ends with its timeout", term);
                var isDue = term.Now - follower.PendingSince >= GroupPatience || group.All(other => term.IsReady(term.Followers[other.Id]));
                var isPossible = term.IsReady(follower) && term.HasMajority(term.Members, term.IsHealthy);
                Check.That(!(isDue && isPossible), "learners that have caught up are promoted", term);
            }
        }
    }

    public void CheckConfiguration(Effects effects)
    {
        Check.Equal(term.Members, term.Reported!.Latest);
        Check.Equal(Core.MembershipIndex <= Core.CommitIndex, term.Reported.IsCommitted);
        Check.That(!term.IsSettled || term.Members.IsVoter(Core.Self), "a removed leader steps down", term);
        Check.Equal(term.Members.Members.Select(member => member.Id).SequenceEqual(term.Options.Members), Core.IsAsFounded);
        foreach (var follower in term.Followers.Values)
        {
            var isDeparting = term.Reported.Departing.Any(member => member.Id == follower.Id);
            if (term.Members.Find(follower.Id) is null) follower.RemovedAt ??= term.Now;
            var isOver = follower.RemovedAt is null || term.Now - follower.RemovedAt >= 10 * ElectionTime;
            var known = Math.Min(follower.Acknowledged, Core.CommitIndex);
            if (follower.RemovedAt is not null) follower.RemovalIndex ??= Core.MembershipIndex;
            if (!isOver && !follower.KnowsRemoval && known >= follower.RemovalIndex)
                Assert.Contains(effects.Messages.OfType<Heartbeat>(), beat => beat.To == follower.Id && beat.CommitIndex == known);
            follower.KnowsRemoval |= known >= follower.RemovalIndex;
            Check.Equal((!isOver && !follower.KnowsRemoval), isDeparting, "a removed member is kept until it can know of its removal");
        }
    }
}
