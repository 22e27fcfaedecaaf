using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Tests.Replicas;

public sealed class ReplicaViewTests
{
    [Fact]
    [Trait("Row", "CO-4")]
    public void A_stopped_node_reports_no_role_changes()
    {
        var self = new MemberInfo(new MemberId(1), "n1", "h:1", "h:2");
        var view = new ReplicaView(1, self, [self], new KeyValueStore().Publish(0, 0));
        var reportedRoles = new List<Role>();
        view.RoleChanged += change => reportedRoles.Add(change.To);
        RoleChange To(Role role) =>
            new(Role.Follower, role, 1, MemberId.None, RoleCause.VotesWon, MemberId.None, TimeSpan.Zero, ImmutableArray<MemberId>.Empty);

        view.NotifyRoleChanged(To(Role.Candidate));
        view.SuppressNotifications();
        view.NotifyRoleChanged(To(Role.Leader));

        reportedRoles.ShouldBe([Role.Candidate]);
    }

    [Fact]
    public void A_joining_node_is_not_removed_by_a_configuration_that_predates_it()
    {
        var (first, joining) = (new MemberInfo(new MemberId(1), "n1", "h:1", "h:2"), new MemberInfo(new MemberId(2), "n2", "h:3", "h:4"));
        var view = new ReplicaView(1, joining, [first, joining], new KeyValueStore().Publish(0, 0));

        view.ApplyConfiguration(Committed(first));
        view.IsDetached.ShouldBeFalse();
        view.ApplyConfiguration(Committed(first, joining));
        view.IsDetached.ShouldBeFalse();
        view.ApplyConfiguration(Committed(first));
        view.IsDetached.ShouldBeTrue();

        static ConfigurationInUse Committed(params IEnumerable<MemberInfo> members) =>
            new(Membership.Unbound([.. members.Select(member => member.Id)]), true, []);
    }
}
