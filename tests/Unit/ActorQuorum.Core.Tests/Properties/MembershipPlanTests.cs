using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Properties;

public sealed class MembershipPlanTests
{
    private readonly Random _random = new(1);

    [Fact]
    [Trait("Kind", "search")]
    public void Any_accepted_change_gives_a_sound_membership()
    {
        var current = CoreCluster.Of(3).Nodes[0].Core.Membership;
        for (var index = 1; index < 3000; index++)
        {
            var change = Draw();
            var next = MembershipPlan.For(current, change, index).Next;
            var expected = Predict(current, change);
            (next is null).ShouldBe(expected is null);
            if (next is null) continue;
            Membership.Decode(next.Encode()).Members.ShouldBe(next.Members);
            MembershipChange.TryDecode(change.Encode(), out var sent).ShouldBeTrue();
            MembershipPlan.For(current, sent!, index).Next!.Members.ShouldBe(next.Members);

            // Raft §6: the voters change only through a configuration that has both sets.
            (next.IsJoint ? next.Outgoing : next.Voters).ShouldBe(current.Voters);
            next = MembershipPlan.LeaveJoint(next);
            var voters = current.Voters.Select(voter => voter.Id).Concat((change as PromoteMembers)?.Members ?? []);
            next.Voters.Select(voter => voter.Id).ShouldBe(voters.Except((change as DetachMembers)?.Members ?? []), ignoreOrder: true);
            next.Members.Select(member => new Newcomer(member.Id, member.Contact)).ShouldBe(expected, ignoreOrder: true);
            current = next;
        }
    }

    /// <summary>Returns the members after a change, or null if it must be refused.</summary>
    private static List<Newcomer>? Predict(Membership current, MembershipChange change)
    {
        var members = current.Members.Select(member => new Newcomer(member.Id, member.Contact)).ToList();
        List<Newcomer>? next = change switch
        {
            AttachMembers { Newcomers: [_, ..] added } => [.. members, .. added],
            AddLearners { Newcomers: [_, ..] added } => [.. members, .. added],
            PromoteMembers { Members: [_, ..] ids } when ids.All(id => current.Find(id) is { IsVoter: false }) => members,
            DetachMembers { Members: [_, ..] ids } when ids.All(IsMember) && current.Voters.Any(voter => !ids.Contains(voter.Id)) =>
                members.FindAll(member => !ids.Contains(member.Id)),
            UpdateContact(var id, var contact) when IsMember(id) =>
                members.ConvertAll(member => member.Id == id ? new(id, Merge(contact, member.Contact)) : member),
            _ => null,
        };
        return next is not null && AreUnique(next.Select(member => member.Id).Append(default))
            && AreUnique(next.Select(member => member.Contact.PeerAddress).Where(address => address.Length > 0))
            && next.TrueForAll(member => member.Contact.Name.Length <= MemberContact.MaxTextBytes)
                ? next
                : null;

        bool IsMember(MemberId id) => members.Exists(member => member.Id == id);

        static bool AreUnique<T>(IEnumerable<T> items) => items.GroupBy(item => item).All(same => same.Count() == 1);

        static MemberContact Merge(MemberContact given, MemberContact old) =>
            new(given.Name == "" ? old.Name : given.Name, given.PeerAddress == "" ? old.PeerAddress : given.PeerAddress, "");
    }

    private MembershipChange Draw() => _random.Next(5) switch
    {
        0 => new AttachMembers(DrawFew(() => new Newcomer(DrawId(), DrawContact())), TimeSpan.FromSeconds(1)),
        1 => new AddLearners(DrawFew(() => new Newcomer(DrawId(), DrawContact()))),
        2 => new PromoteMembers(DrawFew(DrawId)),
        3 => new DetachMembers(DrawFew(DrawId)),
        _ => new UpdateContact(DrawId(), DrawContact()),
    };

    private ImmutableArray<T> DrawFew<T>(Func<T> draw) => [.. Enumerable.Range(0, _random.Next(3)).Select(_ => draw())];

    private MemberId DrawId() => new((ulong)_random.Next(7));

    private MemberContact DrawContact() => new(
        _random.GetString("n", _random.Next(2) + (_random.Next(10) == 0 ? MemberContact.MaxTextBytes : 0)),
        _random.GetString("abc", _random.Next(3)), "");
}
