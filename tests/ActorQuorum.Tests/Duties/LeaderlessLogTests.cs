using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Duties.Members;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.Tests.Actors;
using ActorQuorum.Tests.ActorSystems;

namespace ActorQuorum.Tests.Duties;

public sealed class LeaderlessLogTests
{
    private static readonly MemberInfo[] s_members =
        [new(new(1), "n1", "n1:1", "n1:2"), new(new(2), "n2", "n2:1", "n2:2"), new(new(3), "n3", "n3:1", "n3:2")];
    private static readonly CoreStatus s_leaderless = new(Role.Follower, 1, MemberId.None, 0, 0, CanVote: true);
    private readonly ReplicaView _view = new(1, s_members[0], s_members, new KeyValueStore().Publish(0, 0)) { Core = s_leaderless };
    private readonly RecordedPeers _peers = new() { IsUp = false };
    private readonly RecordingLogger _logger = new();
    private readonly LeaderlessLog _log;
    private TimeSpan _now;

    public LeaderlessLogTests() => _log = new(_logger, _view, _peers, () => _now);

    [Fact]
    public void Unreachable_members_are_logged_once_a_minute()
    {
        for (var second = 0; second < 66; second++) TickAt(second);
        _logger.Warnings.Select(line => line.Trim()).ShouldBe([
            "n1 has had no leader for 5 s: 2 of 3 members are needed, but n2 (n2:1), n3 (n3:1) cannot be reached",
            "n1 has had no leader for 65 s: 2 of 3 members are needed, but n2 (n2:1), n3 (n3:1) cannot be reached"]);
    }

    [Fact]
    public void The_removal_of_this_node_is_logged_once()
    {
        _view.ApplyConfiguration(new(Membership.Unbound([new(2), new(3)]), IsCommitted: true, Departing: []));
        for (var second = 0; second < 66; second++) TickAt(second);
        _logger.Warnings.ShouldHaveSingleItem().ShouldContain("n1 was removed from the cluster.");
    }

    [Fact]
    public void Nothing_is_logged_during_a_short_election_or_while_there_is_a_leader()
    {
        for (var second = 0; second < 60; second++)
        {
            _view.Core = second % 5 == 0 ? s_leaderless with { Leader = new(2) } : s_leaderless;
            TickAt(second);
        }

        _logger.Warnings.ShouldBeEmpty();
    }

    private void TickAt(int second)
    {
        _now = TimeSpan.FromSeconds(second);
        _log.Tick();
    }
}
