using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// Tries membership changes near the limits. Exactly the valid ones must be accepted, and their results must survive encoding.
/// </summary>
internal static class MembershipPlans
{
    [PropertyTest("membership-plans", seeds: 4)]
    public static void Exactly_the_valid_membership_changes_are_accepted(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 60; run++)
        {
            var members = new Membership(CoreCluster.View(random.Pick(1, 3, 62, 64)));
            for (var index = 1; index < 30; index++) members = Change(random, members, index);
        }
    }

    private static Membership Change(Random random, Membership members, long index)
    {
        var ids = random.Few(2, PickId);
        var added = random.Few(2, () => new Newcomer(PickId(), PickContact()));
        var update = new UpdateContact(PickId(), PickContact());
        var all = members.Members.Select(member => new Newcomer(member.Id, member.Contact)).ToList();
        var areKnown = ids.Length > 0 && ids.All(id => members.Find(id) is not null);
        var (change, isValid) = random.Pick<(MembershipChange, bool)>(
            (new AddLearners([.. added]), added.Length > 0 && AreSound([.. all, .. added])),
            (new PromoteMembers([.. ids]), areKnown && !ids.Any(members.IsVoter)),
            (new DetachMembers([.. ids]), areKnown && members.Voters.Any(voter => !ids.Contains(voter.Id))),
            (update, all.RemoveAll(each => each.Id == update.Member) == 1 && AreSound([.. all, new(update.Member, update.Contact)])));
        var next = MembershipPlan.For(members, change, index).Next;
        Check.Equal(isValid, next is not null);
        if (next is null) return members;

        Check.That(MembershipChange.TryDecode(change.Encode(), out var forwarded), change);
        Check.SameItems(MembershipPlan.For(members, forwarded!, index).Next!.Members, next.Members);
        Check.That(SnapshotMetadata.TryDecode(new SnapshotMetadata(index, 1, next, members.Voters).Encode(), out var stored), next);
        Check.SameItems(next.Members, stored.Membership.Members);
        Check.SameItems(members.Voters, stored.Founding);
        if (change == update) Check.Equal(update.Contact.Or(members.Find(update.Member)!.Contact), next.Find(update.Member)!.Contact);
        var result = MembershipPlan.LeaveJoint(next);
        foreach (var member in members.Members)
        {
            var isNamed = ids.Contains(member.Id);
            bool? willVote = isNamed && change is DetachMembers ? null : member.IsVoter || (isNamed && change is PromoteMembers);
            Check.Equal(willVote, result.Find(member.Id)?.IsVoter);
            Check.That(next.IsJoint || member.IsVoter == (willVote == true), (change, member, willVote));
        }

        return result;

        MemberId PickId() => CoreCluster.Id(random.Next(5) + random.Pick(0, 70));

        MemberContact PickContact() => new(new('n', random.Pick(0, 1, 1, 255, 256)), new('p', random.Next(5)));
    }

    private static bool AreSound(Newcomer[] members) => members.Length <= 64
        && members.All(member => !member.Id.IsNone && member.Contact.Name.Length <= 255)
        && members.CountBy(member => member.Id).All(id => id.Value == 1)
        && members.CountBy(member => member.Contact.PeerAddress).All(address => address.Key.Length == 0 || address.Value == 1);
}
