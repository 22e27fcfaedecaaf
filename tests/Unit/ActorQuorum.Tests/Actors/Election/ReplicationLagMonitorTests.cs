using ActorQuorum.Actors.Election;
using ActorQuorum.Core.Raft;
using ActorQuorum.Replicas;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.Tests.Actors.Election;

/// <summary>The leader commits 100 entries per second.</summary>
public sealed class ReplicationLagMonitorTests
{
    private readonly Replica _node = TestReplica.Create(new RecordedPeers());
    private readonly Progress _follower = new(new(2), session: 1, nextIndex: 1, TimeSpan.Zero);
    private readonly ReplicationLagMonitor _watch;
    private int _second;

    public ReplicationLagMonitorTests() => _watch = new(_node.View, _node.Problems);

    [Fact]
    public void The_leader_reports_a_follower_that_falls_ever_further_behind_until_it_has_caught_up()
    {
        Run(100, stored: commit => commit / 2).Single().Description
            .ShouldBe("The leader n1 has followers that are more than 15 s behind: n2 lacks 5000 entries.");
        Run(1, stored: commit => commit).ShouldBeEmpty();
    }

    [Fact]
    public void A_steady_lag_of_a_few_seconds_is_no_problem() => Run(100, stored: commit => Math.Max(0, commit - 1000)).ShouldBeEmpty();

    [Fact]
    public void A_follower_that_was_down_gets_time_to_catch_up()
    {
        Run(100, stored: null).ShouldBeEmpty();
        Run(14, stored: _ => 0).ShouldBeEmpty();
        Run(1, stored: _ => 0).Single().Kind.ShouldBe(ProblemKind.FollowersBehind);
    }

    [Fact]
    public void A_node_reports_that_it_applies_too_slowly() =>
        Run(100, stored: commit => commit, applied: commit => commit / 2).Single().Kind.ShouldBe(ProblemKind.ApplyingBehind);

    [Fact]
    public void The_index_of_a_former_leader_does_not_count()
    {
        _watch.OnLeaderApplied(1_000_000);
        Run(15, stored: null).ShouldBeEmpty();
        Run(1, stored: null).Single().Kind.ShouldBe(ProblemKind.ApplyingBehind);

        _watch.OnLeaderChanged();

        Run(1, stored: null).ShouldBeEmpty();
    }

    private IEnumerable<NodeProblem> Run(int seconds, Func<long, long>? stored, Func<long, long>? applied = null)
    {
        for (var i = 0; i < seconds; i++)
        {
            var now = TimeSpan.FromSeconds(++_second);
            var commit = 100L * _second;
            _node.StorageStatus.State = _node.View.State with { AppliedIndex = applied?.Invoke(commit) ?? commit };
            if (stored is not null)
            {
                _follower.LastHeard = now;
                _follower.RecordMatch(stored(commit), commit, now);
            }

            _watch.Check(commit, [_follower], now);
        }

        return _node.Problems.All;
    }
}
