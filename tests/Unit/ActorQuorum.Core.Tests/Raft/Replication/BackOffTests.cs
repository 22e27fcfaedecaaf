using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Replication;

/// <summary>
/// Raft §5.3: a leader searches for the last entry that a follower's log shares with its own. Each refusal skips a whole term.
/// </summary>
[Trait("Row", "RP-6")]
public sealed class BackOffTests
{
    private static readonly long[] Figure7Leader = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];

    public static TheoryData<string, long[]> Figure7 => new()
    {
        { "a", [1, 1, 1, 4, 4, 5, 5, 6, 6] },
        { "b", [1, 1, 1, 4] },
        { "c", [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6] },
        { "d", [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7] },
        { "e", [1, 1, 1, 4, 4, 4, 4] },
        { "f", [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3] },
    };

    [Theory]
    [MemberData(nameof(Figure7))]
    public void Each_follower_of_figure_7_gets_the_log_of_the_leader(string follower, long[] terms)
    {
        // Member 3 has an empty log, so the leader of term 8 gets its vote.
        var cluster = CoreCluster.Of(3, n => n switch { 1 => Figure7Leader, 2 => terms, _ => [] }, _ => 7);
        var probes = 0;
        cluster.Isolate(cluster[2]);
        cluster.Elect(1);
        cluster[1].Term.ShouldBe(8);
        cluster.Reconnect(cluster[2]);
        cluster.OnTurnEnded = node =>
        {
            if (node.Id == cluster[1].Id) probes = Math.Max(probes, cluster.Sent<AppendEntries>(a => a.To == cluster[2].Id).Count());
        };
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster[2].LogTerms.ShouldBe([.. Figure7Leader, 8], follower);
        Logs.Text(cluster[2].Entries).ShouldBe(Logs.Text(cluster[1].Entries));
        cluster[2].CommitIndex.ShouldBe(11);
        probes.ShouldBeLessThanOrEqualTo(2, "the leader sends one message at a time while it searches");
    }

    /// <summary>On a slow link, the answers to many old heartbeats arrive before the answer to the probe.</summary>
    [Fact]
    public void A_large_probe_is_repeated_without_its_entries()
    {
        var node = Candidates.SettledLeader(3);
        var follower = node.Peer(3);
        node.Turn(new Unreachable(follower.Id));
        node.Turn(new Propose(1, new byte[100_000]));
        follower.Take();
        for (var i = 0; i < 3; i++) node.Receive(follower.Confirms(1, 0));
        var probes = follower.Take().OfType<AppendEntries>().ToList();
        probes.Select(probe => probe.Entries.Length).ShouldBe([1, 0, 0]);

        node.Receive(follower.Acknowledges(1, probes[0].PreviousIndex));
        follower.Take<AppendEntries>().Entries.ShouldHaveSingleItem("the first probe was lost");
    }

    [Theory]
    [MemberData(nameof(Figure7))]
    public void The_number_of_probes_is_at_most_the_number_of_terms(string follower, long[] terms)
    {
        var node = CoreCluster.Of(3, n => n == 1 ? Figure7Leader : terms, _ => 7)[1];
        var other = node.Cluster[2];
        Candidates.MakeCandidate(node);
        node.Sync();
        node.Cluster.Drop();
        node.Receive(node.Peer(3).Votes(8));
        node.Sync();
        var refusals = 0;
        for (; other.Core.Log.LastIndex != 11 || other.Core.Log.LastTerm != 8; refusals++)
        {
            refusals.ShouldBeLessThan(5, follower);
            node.Cluster.Deliver(m => m.To == other.Id);
            other.Sync();
            node.Cluster.Deliver(m => m.From == other.Id);
        }

        other.LogTerms.ShouldBe([.. Figure7Leader, 8]);
    }

    [Fact]
    public void A_refusal_contains_the_last_entry_that_both_logs_may_have()
    {
        var node = CoreCluster.Of(3, _ => [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3], _ => 8)[1];
        node.Receive(node.Peer(2).Appends(8, 10, 1, []));
        var reply = node.Peer(2).Take<AppendEntriesReply>();
        (reply.IsSuccess, reply.MatchIndex, reply.HintIndex, reply.HintTerm).ShouldBe((false, 10, 3, 1));
    }

    [Fact]
    public void A_leader_skips_terms_that_the_follower_cannot_have()
    {
        // Follower e of figure 7: its last term is 4, so it has no entries of terms 5 and 6.
        var node = CreateLeader(Figure7Leader);
        node.Receive(node.Peer(2).Refuses(8, 10, 7, 4));
        node.Sync();
        node.Peer(2).Take<AppendEntries>().PreviousIndex.ShouldBe(5);
    }

    [Fact]
    public void A_refusal_of_an_earlier_probe_is_ignored()
    {
        var node = CreateLeader(Figure7Leader);
        var peer = node.Peer(2);
        node.Receive(peer.Refuses(8, 10, 5, 4));
        peer.Take<AppendEntries>().PreviousIndex.ShouldBe(5);
        node.Receive(peer.Refuses(8, 10, 5, 4));
        peer.Take().ShouldBeEmpty();
        node.Receive(peer.Acknowledges(8, 11));
        peer.Take<Heartbeat>().Round.ShouldBe(Heartbeat.CommitNotice);
        node.Receive(peer.Refuses(8, 10, 5, 4));
        peer.Take().ShouldBeEmpty();
        node.Core.Followers[0].MatchIndex.ShouldBe(11);
        node.Core.Followers[0].IsProbing.ShouldBeFalse();
    }

    [Fact]
    public void A_follower_that_is_lost_before_its_first_answer_is_not_sent_the_whole_log()
    {
        var node = CreateLeader(Figure7Leader);
        var follower = node.Peer(2);
        node.Turn(new Unreachable(follower.Id));
        follower.Take();

        node.Receive(follower.Confirms(8, 0));

        follower.Take<AppendEntries>().PreviousIndex.ShouldBe(10);
    }

    [Fact]
    public void A_late_acknowledgement_never_decreases_the_match_index()
    {
        var node = CreateLeader(Figure7Leader);
        node.Receive(node.Peer(2).Acknowledges(8, 11));
        node.Receive(node.Peer(2).Acknowledges(8, 4));
        node.Core.Followers[0].MatchIndex.ShouldBe(11);
        node.Core.Followers[0].NextIndex.ShouldBe(12);
    }

    /// <summary>
    /// Creates a leader of term 8 whose log has the given terms, followed by its no-op entry. The leader has sent its first probes, for
    /// index 10.
    /// </summary>
    private static CoreNode CreateLeader(long[] terms)
    {
        var node = CoreCluster.Of(3, n => n == 1 ? terms : [], _ => 7)[1];
        Candidates.MakeLeader(node);
        return node;
    }
}
