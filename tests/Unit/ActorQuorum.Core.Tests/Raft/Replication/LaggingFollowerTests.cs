using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Replication;

/// <summary>Which lagging followers a leader throttles, and which it regards as caught up.</summary>
[Trait("Kind", "gate")]
public sealed class LaggingFollowerTests
{
    private static readonly TimeSpan s_step = CoreCluster.Heartbeat;

    public enum Condition { Current, Behind, Silent, Unproven }

    [Theory]
    [InlineData(Condition.Current, Condition.Behind, false)]
    [InlineData(Condition.Silent, Condition.Current, false)]
    [InlineData(Condition.Silent, Condition.Behind, true)]
    [InlineData(Condition.Unproven, Condition.Silent, true)]
    [InlineData(Condition.Silent, Condition.Unproven, true)]
    public void The_fifth_member_gets_its_backlog_at_once_only_if_commits_need_it(Condition third, Condition fourth, bool isNeeded)
    {
        const int Backlog = 5;
        var cluster = CoreCluster.Of(5, options => options with { CatchUpRateBytes = 1000, CatchUpPieceBytes = 100 });
        var leader = cluster.Elect(1);
        cluster.Isolate(cluster[5]);
        if (fourth == Condition.Behind) cluster.Isolate(cluster[4]);
        for (var id = 1; id <= Backlog; id++) leader.Turn(new Propose(id, new byte[9000]));
        cluster.Settle();
        cluster.Now += CoreCluster.Timeout;
        Report(2, Condition.Current);
        Report(3, third);
        Report(4, fourth);
        Report(5, Condition.Behind);
        CountSent(5).ShouldBeInRange(isNeeded ? Backlog : 0, isNeeded ? Backlog : 1);
        leader.Propose(1, 2, 3, 4, 5);
        CountSent(2).ShouldBe(5, "the limit never delays new entries");

        int CountSent(int to) => cluster.Sent<AppendEntries>(append => append.To == cluster[to].Id).Sum(append => append.Entries.Length);

        void Report(int number, Condition condition)
        {
            if (condition == Condition.Behind) leader.Turn(new Unreachable(cluster[number].Id));
            if (condition != Condition.Silent) leader.Receive(leader.Peer(number).Confirms(1, 0, canVote: condition != Condition.Unproven));
        }
    }

    /// <summary>Raft dissertation §4.2.1.</summary>
    [Theory]
    [InlineData(5, true)]
    [InlineData(6, false)]
    public void A_follower_that_always_trails_has_caught_up_if_a_round_is_shorter_than_the_election_timeout(int lag, bool keepsUp)
    {
        var progress = new Progress(new(2), 0, 1, TimeSpan.Zero);
        for (var index = 1; index < 30; index++)
        {
            progress.RecordMatch(index, index + lag, index * s_step);
            progress.HasCaughtUp(index + lag, index * s_step, CoreCluster.Timeout).ShouldBe(keepsUp && index > lag);
            progress.HasCaughtUp(index + lag, (index * s_step) + CoreCluster.Timeout, CoreCluster.Timeout).ShouldBeFalse();
        }
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(5, true)]
    [InlineData(6, false)]
    public void Leadership_is_transferred_to_a_preferred_member_only_if_it_keeps_up(int lag, bool isChosen)
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        var preferred = leader.Peer(3);
        for (var tick = 0; tick < 25; tick++)
        {
            cluster.Now += s_step;
            if (lag > 0) leader.Propose(tick);
            leader.Sync();
            leader.Receive(leader.Peer(2).Acknowledges(1, leader.DurableIndex));
            if (lag > 0) leader.Receive(preferred.Acknowledges(1, Math.Max(1, leader.DurableIndex - lag)));
        }

        leader.Receive(preferred.Confirms(1, 0) with { Candidacy = new(5, true, []) });
        leader.Propose(0);
        leader.Turn(HandOver.Instance);
        leader.Receive(leader.Peer(2).Acknowledges(1, leader.Core.Log.LastIndex), preferred.Acknowledges(1, leader.Core.Log.LastIndex));
        cluster.Sent<TimeoutNow>().Single().To.ShouldBe(cluster[isChosen ? 3 : 2].Id);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_second_snapshot_is_a_warning_only_if_the_first_was_installed_in_vain(bool isInstalled, bool catchesUp)
    {
        var progress = new Progress(new(2), 0, 1, TimeSpan.Zero);
        progress.RecordSent(9, TimeSpan.Zero);
        progress.BeginSnapshot(10);
        (progress.OutgrewRetention, progress.InFlightCount).ShouldBe((false, 0));
        progress.RecordMatch(isInstalled ? 10 : 8, 99, TimeSpan.Zero);
        progress.IsSnapshotting.ShouldBe(!isInstalled);
        if (!isInstalled) progress.EndSnapshot(TimeSpan.Zero);
        if (catchesUp) progress.MarkCaughtUp();

        progress.BeginSnapshot(20);
        progress.OutgrewRetention.ShouldBe(isInstalled && !catchesUp);
    }
}
