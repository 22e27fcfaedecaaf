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
            if (MembershipPlan.For(current, change, index).Next is not { } next) continue;
            MembershipChange.TryDecode(change.Encode(), out var sent).ShouldBeTrue();
            MembershipPlan.For(current, sent!, index).Next!.Members.ShouldBe(next.Members);

            // Raft §6: the voters change only through a configuration that has both sets.
            (next.IsJoint ? next.Outgoing : next.Voters).ShouldBe(current.Voters);
            next = MembershipPlan.LeaveJoint(next);
            var voters = current.Voters.Select(voter => voter.Id).Concat((change as PromoteMembers)?.Members ?? []);
            next.Voters.Select(voter => voter.Id).ShouldBe(voters.Except((change as DetachMembers)?.Members ?? []), ignoreOrder: true);
            next.Voters.ShouldNotBeEmpty();
            next.Members.Select(member => member.Id).Append(default).ShouldBeUnique();
            next.Members.Select(member => member.Contact.PeerAddress).Where(address => address.Length > 0).ShouldBeUnique();
            current = next;
        }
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

    private MemberContact DrawContact() => new(_random.GetString("n", _random.Next(2)), _random.GetString("abc", _random.Next(3)), "");
}
