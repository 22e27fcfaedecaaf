using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Tests.Replicas;

public sealed class FirstCatchUpTests
{
    private const long Term = 5;

    private readonly FirstCatchUp _catchUp = new(recoveredIndex: 100, FeatureLevel.Previous);

    [Theory]
    [InlineData(false, 0, 100, 100, Term, false)]
    [InlineData(true, 0, 100, 99, Term, false)]
    [InlineData(true, 0, 101, 100, Term - 1, false)]
    [InlineData(true, 150, 120, 120, Term, false)]
    [InlineData(true, 150, 160, 150, Term, true)]
    [InlineData(true, 90, 90, 90, Term, true)]
    public void A_node_has_caught_up_when_it_has_applied_its_own_log_and_what_its_first_leader_had_committed(
        bool hasLeader, long leaderCommit, long lastIndex, long applied, long appliedTerm, bool isComplete)
    {
        _catchUp.OnAppendEntries(leaderCommit);
        Update(hasLeader, lastIndex, applied, appliedTerm);
        _catchUp.IsComplete.ShouldBe(isComplete);
    }

    [Fact]
    public void A_node_stays_caught_up_when_it_falls_behind_or_loses_its_leader()
    {
        _catchUp.OnAppendEntries(100);
        _catchUp.OnAppendEntries(200);
        Update(hasLeader: true, lastIndex: 200, applied: 100, Term);
        Update(hasLeader: false, lastIndex: 300, applied: 100, Term);
        _catchUp.IsComplete.ShouldBeTrue();
    }

    [Fact]
    public void A_node_has_not_caught_up_before_its_cluster_has_a_level_at_which_it_serves()
    {
        Update(hasLeader: true, lastIndex: 100, applied: 100, Term, FeatureLevel.Previous - 1);
        _catchUp.IsComplete.ShouldBeFalse();
    }

    private void Update(bool hasLeader, long lastIndex, long applied, long appliedTerm, int level = FeatureLevel.Previous)
    {
        var store = new KeyValueStore();
        store.RaiseLevel(1, level);
        _catchUp.Update(
            new(Role.Follower, Term, hasLeader ? new(1) : MemberId.None, lastIndex, applied, CanVote: true),
            store.Publish(applied, appliedTerm));
    }
}
