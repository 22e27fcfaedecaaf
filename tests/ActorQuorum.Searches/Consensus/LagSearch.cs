using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Consensus;

/// <summary>Which lagging followers a leader slows down, and which it takes for caught up.</summary>
internal static class LagSearch
{
    private enum Condition { Current, Behind, Silent, Unproven }

    [SearchKind("laggards", seeds: 2)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 100; run++)
        {
            Throttle(random);
            Trail(random);
            RepeatSnapshots(random);
        }
    }

    /// <summary>Members 2 and 3 have committed a backlog. Member 5 gets it at once exactly if the next commit needs that member.</summary>
    private static void Throttle(Random random)
    {
        var cluster = CoreCluster.Of(5, options => options with { CatchUpRateBytes = 1000, CatchUpPieceBytes = 100 });
        var leader = cluster.Elect(1);
        var third = random.Pick(Condition.Current, Condition.Silent, Condition.Unproven);
        var fourth = random.Pick(Enum.GetValues<Condition>());
        var backlog = random.Next(3, 9);
        cluster.Isolate(cluster[5]);
        if (fourth == Condition.Behind) cluster.Isolate(cluster[4]);
        for (var left = backlog; left > 0; left--) leader.Turn(new Propose(left, new byte[9000]));
        cluster.Settle();
        cluster.Now += CoreCluster.Timeout;
        Report(2, Condition.Current);
        Report(3, third);
        Report(4, fourth);
        Report(5, Condition.Behind);
        var isNeeded = third != Condition.Current && fourth != Condition.Current;
        Assert.InRange(CountSent(5), isNeeded ? backlog : 0, isNeeded ? backlog : 1);
        leader.Propose(1, 2, 3, 4, 5);
        Assert.True(CountSent(2) == 5, "the limit never delays new entries");

        int CountSent(int to) => cluster.Sent<AppendEntries>(append => append.To == cluster[to].Id).Sum(append => append.Entries.Length);

        void Report(int number, Condition condition)
        {
            if (condition == Condition.Behind) leader.Turn(new Unreachable(cluster[number].Id));
            if (condition != Condition.Silent) leader.Receive(leader.Peer(number).Confirms(1, 0, canVote: condition != Condition.Unproven));
        }
    }

    /// <summary>Dissertation §4.2.1: under steady writes, a follower that is never level still counts if its rounds are short.</summary>
    private static void Trail(Random random)
    {
        var progress = new Progress(new(2), 0, 1, TimeSpan.Zero);
        var lag = random.Next(1, 10);
        var step = CoreCluster.Heartbeat;
        for (var index = 1; index < 30; index++)
        {
            progress.RecordMatch(index, index + lag, index * step);
            var keepsUp = index > lag && lag * step < CoreCluster.Timeout;
            Assert.Equal(keepsUp, progress.HasCaughtUp(index + lag, index * step, CoreCluster.Timeout));
            Assert.False(progress.HasCaughtUp(index + lag, index * step + CoreCluster.Timeout, CoreCluster.Timeout));
        }

        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        var preferred = leader.Peer(3);
        var isIdle = random.OneIn(3);
        for (var tick = 0; tick < 25; tick++)
        {
            cluster.Now += step;
            if (!isIdle) leader.Propose(tick);
            leader.Sync();
            leader.Receive(leader.Peer(2).Acknowledges(1, leader.DurableIndex));
            if (!isIdle) leader.Receive(preferred.Acknowledges(1, Math.Max(1, leader.DurableIndex - lag)));
        }

        leader.Receive(preferred.Confirms(1, 0) with { Candidacy = new(random.Next(2, 9), true, []) });
        leader.Propose(0);
        leader.Turn(HandOver.Instance);
        leader.Receive(leader.Peer(2).Acknowledges(1, leader.Core.Log.LastIndex), preferred.Acknowledges(1, leader.Core.Log.LastIndex));
        Assert.Equal(isIdle || lag * step < CoreCluster.Timeout, cluster.Sent<TimeoutNow>().Single().To == preferred.Id);
    }

    /// <summary>The operator is warned only if an installed snapshot was in vain. A late acknowledgement does not end a transfer.</summary>
    private static void RepeatSnapshots(Random random)
    {
        var progress = new Progress(new(2), 0, 1, TimeSpan.Zero);
        var wasInVain = false;
        for (var index = 10; index < 60; index += 10)
        {
            progress.RecordSent(index - 1, TimeSpan.Zero);
            progress.BeginSnapshot(index);
            Assert.Equal((wasInVain, 0), (progress.OutgrewRetention, progress.InFlightCount));
            var isInstalled = random.OneIn(2);
            progress.RecordMatch(isInstalled ? index : index - 2, 99, TimeSpan.Zero);
            Assert.Equal(!isInstalled, progress.IsSnapshotting);
            wasInVain = isInstalled && random.OneIn(2);
            if (!isInstalled) progress.EndSnapshot(TimeSpan.Zero);
            else if (!wasInVain) progress.MarkCaughtUp();
        }
    }
}
