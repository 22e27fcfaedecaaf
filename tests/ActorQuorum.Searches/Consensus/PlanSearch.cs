using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Consensus;

/// <summary>Membership changes near the limits. Exactly the valid ones are accepted, and their results can be stored.</summary>
internal static class PlanSearch
{
    [SearchKind("memberplans", seeds: 4)]
    public static void Run(ulong seed)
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
        var ids = random.Few(2, DrawId);
        var added = random.Few(2, () => new Newcomer(DrawId(), DrawContact()));
        var update = new UpdateContact(DrawId(), DrawContact());
        var all = members.Members.Select(member => new Newcomer(member.Id, member.Contact)).ToList();
        var areKnown = ids.Length > 0 && ids.All(id => members.Find(id) is not null);
        var (change, isValid) = random.Pick<(MembershipChange, bool)>(
            (new AddLearners([.. added]), added.Length > 0 && AreSound([.. all, .. added])),
            (new PromoteMembers([.. ids]), areKnown && !ids.Any(members.IsVoter)),
            (new DetachMembers([.. ids]), areKnown && members.Voters.Any(voter => !ids.Contains(voter.Id))),
            (update, all.RemoveAll(each => each.Id == update.Member) == 1 && AreSound([.. all, new(update.Member, update.Contact)])));
        var next = MembershipPlan.For(members, change, index).Next;
        Assert.Equal(isValid, next is not null);
        if (next is null) return members;

        Assert.True(MembershipChange.TryDecode(change.Encode(), out var forwarded));
        Assert.True(next.Members.SequenceEqual(MembershipPlan.For(members, forwarded!, index).Next!.Members));
        Assert.True(SnapshotMetadata.TryDecode(new SnapshotMetadata(index, 1, next, members.Voters).Encode(), out var stored));
        Assert.True(stored.Membership.Members.SequenceEqual(next.Members) && stored.Founding.SequenceEqual(members.Voters));
        if (change == update) Assert.Equal(update.Contact.Or(members.Find(update.Member)!.Contact), next.Find(update.Member)!.Contact);
        var result = MembershipPlan.LeaveJoint(next);
        foreach (var member in members.Members)
        {
            var isNamed = ids.Contains(member.Id);
            bool? willVote = isNamed && change is DetachMembers ? null : member.IsVoter || (isNamed && change is PromoteMembers);
            Assert.True(result.Find(member.Id)?.IsVoter == willVote && (next.IsJoint || member.IsVoter == (willVote == true)));
        }

        return result;

        MemberId DrawId() => CoreCluster.Id(random.Next(5) + random.Pick(0, 70));

        MemberContact DrawContact() => new(new('n', random.Pick(0, 1, 1, 255, 256)), new('p', random.Next(5)));
    }

    private static bool AreSound(Newcomer[] members) => members.Length <= 64
        && members.All(member => !member.Id.IsNone && member.Contact.Name.Length <= 255)
        && members.CountBy(member => member.Id).All(id => id.Value == 1)
        && members.CountBy(member => member.Contact.PeerAddress).All(address => address.Key.Length == 0 || address.Value == 1);
}
