using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Consensus;

/// <summary>When a leader gives up because of its disk, when it sends heartbeats, and how fast it lets a follower catch up.</summary>
internal static class PaceSearch
{
    [SearchKind("leaderpace", seeds: 4)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 20; run++)
        {
            TimeWrites(random);
            CatchUp(random);
        }

        for (var run = 0; run < 10; run++) Beat(random);
    }

    /// <summary>The numbers are those of docs/internals/protocols.md, "A slow leader". No transfer succeeds.</summary>
    private static void TimeWrites(Random random)
    {
        var cluster = CoreCluster.Of(3);
        var leader = cluster.Elect(1);
        var (own, quorum, waited, now, slowAt) = (50, 50, 0, 0, 0);
        int? quorumAtBlame = null;
        for (var write = 0; write < 50; write++)
        {
            if (random.OneIn(6)) (own, quorum) = (random.Pick(50, 200, 250, 400, 550, 1050, 1600), random.Pick(50, 50, 100, 400));
            leader.Propose(write);
            if (random.OneIn(30))
            {
                Pause();
                continue;
            }

            var hasGivenUp = false;
            for (var time = 50; time <= own; time += 50)
            {
                Pass(storesEntries: time >= quorum);
                var isSlow = IsLate(time) && waited + time - quorum >= 3000;
                if (isSlow) (quorumAtBlame, slowAt) = (quorumAtBlame ?? quorum, now);
                if (!hasGivenUp) Assert.Equal(isSlow || time >= 1500, !leader.Core.AcceptsProposals);
                hasGivenUp |= !leader.Core.AcceptsProposals;
                Assert.Equal(time >= 1500, leader.Core.Trouble == MemberTrouble.DiskHung);
            }

            leader.Sync();
            waited = IsLate(own) ? waited + own - quorum : 0;
            if (own >= 4 * quorumAtBlame) slowAt = now;
            if (now - slowAt >= 10_000) quorumAtBlame = null;
            Assert.Equal(quorumAtBlame, (int?)leader.Core.SlowDisk?.Quorum.TotalMilliseconds);
            if (hasGivenUp) Pause();
            for (var idle = random.OneIn(8) ? 40 : 1; idle > 0; idle--) Pass(storesEntries: true);
        }

        bool IsLate(int time) => time - quorum >= 200 && time >= 4 * quorum;

        void Pass(bool storesEntries)
        {
            now += 50;
            cluster.Now += TimeSpan.FromMilliseconds(50);
            leader.Tick();
            cluster.Deliver(message => message is not TimeoutNow);
            foreach (var follower in cluster.Nodes.Skip(1).Where(_ => storesEntries)) follower.Sync();
            cluster.Drop(message => message is TimeoutNow);
            cluster.Deliver();
        }

        // A pause of the whole process says nothing about the disk.
        void Pause()
        {
            Pass(storesEntries: true);
            (now, waited) = (now + 4000, 0);
            cluster.Now += TimeSpan.FromSeconds(4);
            if (random.OneIn(2)) leader.Sync();
            Pass(storesEntries: true);
            Assert.True(leader.Core.AcceptsProposals && leader.Core.Trouble == MemberTrouble.None);
            leader.Sync();
            for (var tick = 0; tick < 14; tick++) Pass(storesEntries: true);
            Assert.Equal(quorumAtBlame is null, leader.Core.SlowDisk is null);
        }
    }

    /// <summary>Ticks that do not divide the heartbeat interval do not stretch it. The leader's directory may be a copy.</summary>
    private static void Beat(Random random)
    {
        var isCopy = random.OneIn(2);
        var cluster = CoreCluster.Of(3, options => options with { IsCopy = isCopy });
        var leader = cluster.Elect(1);
        var start = cluster.Now;
        var beats = 0;
        for (var tick = 0; tick < 30; tick++)
        {
            cluster.Now += TimeSpan.FromMilliseconds(random.Next(1, 50));
            leader.Tick();
            beats += cluster.Sent<Heartbeat>(beat => beat.To == cluster[2].Id).Count();
            cluster.Settle();
            Assert.Equal((int)((cluster.Now - start) / CoreCluster.Heartbeat), beats);
            Assert.False(leader.Core.IsCopy);
        }
    }

    private static void CatchUp(Random random)
    {
        const int Piece = 300;
        var rate = random.Next(8000, 12_000);
        var cluster = CoreCluster.Of(3, options => options with { CatchUpRateBytes = rate, CatchUpPieceBytes = Piece });
        var (leader, behind) = (cluster.Elect(1), cluster[3]);
        cluster.Isolate(behind);
        for (var count = random.Next(100, 150); count > 0; count--) leader.Turn(new Propose(count, new byte[random.Next(100, 200)]));
        cluster.Run(CoreCluster.Timeout * 2);
        var (isNeeded, isBusy, start) = (random.OneIn(3), random.OneIn(2), cluster.Now);
        var (had, missing) = (behind.Core.Log.SizeBytes, leader.Core.Log.SizeBytes);
        cluster.Reconnect(behind);
        if (isNeeded) cluster.Isolate(cluster[2]);
        while (behind.DurableIndex < leader.DurableIndex)
        {
            if (isBusy) leader.Turn(new Propose(0, new byte[120]));
            cluster.Run(CoreCluster.TickTime);
            var seconds = (cluster.Now - start).TotalSeconds;
            Assert.True(seconds < 0.7 + (isNeeded ? 0 : (double)missing / rate), "a follower catches up, and at once if commits need it");
            Assert.True(isNeeded || isBusy || behind.Core.Log.SizeBytes - had <= rate * (seconds + 0.1) + Piece, "the rate is limited");
        }
    }
}
