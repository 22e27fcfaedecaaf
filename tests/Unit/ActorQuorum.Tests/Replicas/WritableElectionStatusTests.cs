using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.Tests.Replicas;

public sealed class WritableElectionStatusTests
{
    [Fact]
    [Trait("Row", "CO-4")]
    public void A_stopped_node_reports_no_role_changes()
    {
        var self = new MemberInfo(new MemberId(1), "n1", "h:1", "h:2");
        var status = new WritableElectionStatus(1, new(1, self, [self]), Membership.Empty);
        var reportedRoles = new List<Role>();
        status.RoleChanged += change => reportedRoles.Add(change.To);
        RoleChange To(Role role) =>
            new(Role.Follower, role, 1, MemberId.None, RoleCause.VotesWon, MemberId.None, TimeSpan.Zero, ImmutableArray<MemberId>.Empty);

        status.NotifyRoleChanged(To(Role.Candidate));
        status.SuppressNotifications();
        status.NotifyRoleChanged(To(Role.Leader));

        reportedRoles.ShouldBe([Role.Candidate]);
    }

    [Fact]
    public void A_joining_node_is_not_removed_by_a_configuration_that_predates_it()
    {
        var (first, joining) = (new MemberInfo(new MemberId(1), "n1", "h:1", "h:2"), new MemberInfo(new MemberId(2), "n2", "h:3", "h:4"));
        var status = new WritableElectionStatus(1, new(1, joining, [first, joining]), Membership.Empty);

        status.ApplyConfiguration(Committed(first));
        status.IsDetached.ShouldBeFalse();
        status.ApplyConfiguration(Committed(first, joining));
        status.IsDetached.ShouldBeFalse();
        status.ApplyConfiguration(Committed(first));
        status.IsDetached.ShouldBeTrue();

        static ConfigurationInUse Committed(params IEnumerable<MemberInfo> members) =>
            new(Membership.Unbound([.. members.Select(member => member.Id)]), true, []);
    }
}
