using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Replication;

/// <summary>Catch-up traffic (entries that a majority already has) is rate limited, so that it does not delay new writes.</summary>
[Trait("Row", "CO-9")]
[Trait("Kind", "gate")]
public sealed class CatchUpTests
{
    private const int PayloadBytes = 968;
    private const int EntryBytes = Entry.OverheadBytes + PayloadBytes;
    private const int PieceEntries = 4;

    /// <summary>40 kB per second, which allows a burst of four entries after a pause.</summary>
    private const int RateBytes = 40 * EntryBytes;

    private readonly CoreCluster _cluster = CoreCluster.Of(3, Bounded);
    private readonly List<(TimeSpan At, AppendEntries Append)> _sentToLast = [];
    private int _proposed;

    [Fact]
    public void A_backlog_is_sent_at_the_limited_rate()
    {
        var leader = WithBacklog(400);
        var startTime = _cluster.Now;
        _cluster.RunUntil(() => HasAll(3));
        var seconds = (_cluster.Now - startTime).TotalSeconds;
        seconds.ShouldBeInRange(9, 11, "400 entries at 40 per second");
        foreach (var (at, append) in _sentToLast)
        {
            append.Entries.Length.ShouldBeLessThanOrEqualTo(PieceEntries);
            SentSince(at, TimeSpan.FromSeconds(1)).ShouldBeLessThanOrEqualTo(
                RateBytes + (RateBytes / 10) + (PieceEntries * EntryBytes), $"in the second starting at {at}");
        }

        leader.Role.ShouldBe(Role.Leader);
    }

    [Fact]
    public void New_writes_are_sent_before_the_backlog()
    {
        var leader = WithBacklog(400);
        _cluster.Run(TimeSpan.FromSeconds(1));
        HasAll(3).ShouldBeFalse();
        for (var write = 0; write < 20; write++)
        {
            Propose(leader, 10);
            _cluster.Settle();
            leader.CommitIndex.ShouldBe(leader.Core.Log.LastIndex, "member 2 acknowledges new writes without delay");
        }
    }

    [Fact]
    public void A_member_that_is_needed_for_the_quorum_is_not_rate_limited()
    {
        var leader = WithBacklog(400);
        _cluster.Isolate(_cluster[2]);
        Propose(leader, 1);
        _cluster.RunUntil(() => leader.CommitIndex == leader.Core.Log.LastIndex, CoreCluster.Timeout * 2);
        HasAll(3).ShouldBeTrue();
    }

    [Fact]
    public void Two_lagging_members_are_not_rate_limited_if_the_quorum_needs_one_of_them()
    {
        var cluster = CoreCluster.Of(5, Bounded);
        var leader = cluster.Elect(1);
        cluster.Isolate(cluster[3]);
        cluster.Isolate(cluster[4]);
        Propose(leader, 400);
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster.Isolate(cluster[5]);
        cluster.Reconnect(cluster[3]);
        cluster.Reconnect(cluster[4]);
        Propose(leader, 1);
        cluster.RunUntil(() => leader.CommitIndex == leader.Core.Log.LastIndex, CoreCluster.Timeout * 4);
    }

    [Fact]
    public void The_rate_is_always_limited_for_a_learner()
    {
        var leader = WithBacklog(0);
        Propose(leader, 400);
        _cluster.Settle();
        leader.Change(1, Changes.Learn(4));
        var learner = _cluster.Join();
        var startTime = _cluster.Now;
        _cluster.RunUntil(() => HasAll(4));
        (_cluster.Now - startTime).TotalSeconds.ShouldBeGreaterThan(9);
        learner.Core.Membership.Find(learner.Id)!.IsLearner.ShouldBeTrue();
    }

    [Fact]
    public void A_member_catches_up_even_if_the_backlog_grows_faster_than_the_rate()
    {
        var leader = WithBacklog(400);
        for (var tick = 0; tick < 1000 && !HasAll(3); tick++)
        {
            Propose(leader, 2);
            _cluster.Run(CoreCluster.TickTime);
        }

        HasAll(3).ShouldBeTrue("200 entries per second are written, but the rate allows only 40");
    }

    [Fact]
    public void The_rate_is_not_limited_for_an_up_to_date_member()
    {
        var leader = _cluster.Elect(1);
        Propose(leader, 1000);
        _cluster.Settle();
        HasAll(2).ShouldBeTrue();
        HasAll(3).ShouldBeTrue();
    }

    private static RaftOptions Bounded(RaftOptions options) =>
        options with { CatchUpRateBytes = RateBytes, CatchUpPieceBytes = PieceEntries * EntryBytes };

    /// <summary>A cluster of three whose last member has just reconnected, after the others committed this many entries.</summary>
    private CoreNode WithBacklog(int entries)
    {
        var leader = _cluster.Elect(1);
        _cluster.Isolate(_cluster[3]);
        Propose(leader, entries);
        _cluster.Run(TimeSpan.FromSeconds(1));
        leader.Turn(new Unreachable(_cluster[3].Id));
        _cluster.OnSent = (_, message) =>
        {
            if (message is AppendEntries { Entries.IsEmpty: false } append && append.To == _cluster[3].Id)
                _sentToLast.Add((_cluster.Now, append));
        };
        _cluster.Reconnect(_cluster[3]);
        return leader;
    }

    private void Propose(CoreNode leader, int entries)
    {
        for (var entry = 0; entry < entries; entry++) leader.Turn(new Propose(++_proposed, new byte[PayloadBytes]));
    }

    private bool HasAll(int number) => _cluster[number].DurableIndex == _cluster[1].Core.Log.LastIndex;

    private long SentSince(TimeSpan from, TimeSpan span) =>
        _sentToLast.Where(sent => sent.At >= from && sent.At < from + span)
            .Sum(sent => sent.Append.Entries.Sum(entry => (long)entry.SizeBytes));
}
