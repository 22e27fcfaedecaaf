using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Models;
using static ActorQuorum.Core.Tests.Harness.Changes;
using static ActorQuorum.PropertyTests.Consensus.LoneCore;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>A member must not act on information that a later snapshot, pre-vote round, term or pause has made stale.</summary>
internal static class StaleInputs
{
    [PropertyTest("stale-inputs", seeds: 2)]
    public static void A_member_ignores_what_a_later_snapshot_round_or_term_has_outdated(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 300; run++) random.Pick<Action<Random>>(Restart, CollectPreVotes, Verify, Pause, TimeWrite)(random);
    }

    /// <summary>The snapshot has the committed configuration, but only the latest one decides whether a member campaigns.</summary>
    private static void Restart(Random random)
    {
        var count = random.Next(1, 6);
        var all = Enumerable.Range(0, 6).Select(at => Joint([], [random.Pick(1, 2), 3 + at])).ToList();
        var index = random.Next(1, 6);
        var snapshot = new SnapshotMetadata(index, random.Pick(1, 1, 2), all[index], CoreCluster.View(3));
        var entries = Enumerable.Range(1, count).Select(at => CreateConfigEntry(at, 1, all[at])).ToList();
        var disk = CoreCluster.Founded(3, 2) with { Entries = entries, Snapshot = snapshot };
        var core = new LoneCore(LoneCore.CreateOptions(random, 3), disk).Core;
        var last = snapshot.Term == 1 ? Math.Max(count, index) : index;
        Check.Equal(last, core.Log.LastIndex);
        Check.SameItems(all[last].Members, core.Membership.Members);
        Check.SameItems(all[index].Members, core.MembershipAt(core.CommitIndex).Members);
        Check.Equal(all[last].IsVoter(core.Self), core.CanCampaign);
    }

    private static void CollectPreVotes(Random random)
    {
        var size = random.Next(4, 8);
        var node = new LoneCore(LoneCore.CreateOptions(random, size), CoreCluster.Founded(size, 1));
        node.AwaitPreVote();
        HashSet<Voter> granted = [];
        while (granted.Count < size / 2)
        {
            Check.Equal(Role.PreCandidate, node.Core.Role);
            if (node.Pass(random.Pick(0, 50, 300)).Count > 0) granted.Clear();
            var voter = random.Pick(CoreCluster.View(size)[1..]);
            granted.Add(voter);
            node.Turn(new Received(node.CreateVote(voter)));
        }

        Check.Equal(Role.Candidate, node.Core.Role);
        node.CheckFullTimeout();
    }

    /// <summary>A leader that is elected again may have replaced its entries in between.</summary>
    private static void Verify(Random random)
    {
        var node = CoreCluster.Of(3)[1];
        var count = random.Next(1, 5);
        var term = random.Pick(1, 3);
        var commit = random.Next(count + 1);
        RaftMessage[] messages = [node.Peer(2).Appends(1, 0, 0, [.. Enumerable.Repeat(1L, count)]), node.Peer(2).Beats(term, commit)];
        foreach (var turn in messages.Chunk(random.Next(1, 3))) node.Receive(turn);
        node.Sync();
        Check.Equal(term == 1 ? commit : 0, node.CommitIndex);
        node.Cluster.Sent<AppendEntriesReply>(reply => reply.Term > 1).ShouldBeEmpty();
    }

    /// <summary>A second pause is excused only after a timely tick, and two election timeouts after the first.</summary>
    private static void Pause(Random random)
    {
        var node = new LoneCore(LoneCore.CreateOptions(random, 3), CoreCluster.Founded(3, 1)) { Now = random.Next(700, 9000) };
        node.Turn(Tick.Instance).Messages.ShouldBeEmpty();
        var running = random.Pick(0, 50, 100);
        var paused = random.Next(ElectionTime, 3 * ElectionTime);
        node.Pass(running).ShouldBeEmpty();
        node.Now += paused;
        Check.Equal(running > 0 && running + paused >= 2 * ElectionTime, node.Turn(Tick.Instance).Messages.Count == 0);
    }

    /// <summary>The commit or the end of an earlier write says nothing about the one that is timed.</summary>
    private static void TimeWrite(Random random)
    {
        var pace = new SlowDiskDetector();
        var committed = random.Next(4, 7);
        var durable = random.Next(3, 6);
        var quorumTime = TimeSpan.FromMilliseconds(random.Pick(10, 10, 2000));
        var now = TimeSpan.FromSeconds(6);
        pace.OnWriteBegun(5, 5, TimeSpan.Zero);
        pace.OnCommitted(committed, quorumTime);
        pace.OnDurable(durable, quorumTime);
        var isSlow = committed >= 5 && durable < 5 && 4 * quorumTime <= now;
        Check.Equal((isSlow, isSlow), (pace.CheckLeader(now), pace.Slow is not null));

        // A write of less than 200 ms is fast, however fast the quorum was.
        var ownTime = random.Next(400);
        pace.Restart();
        pace.OnWriteBegun(9, 9, 3 * now);
        pace.OnDurable(9, 3 * now + TimeSpan.FromMilliseconds(ownTime));
        Check.Equal(isSlow && ownTime >= 200, pace.Slow is not null);
    }
}
