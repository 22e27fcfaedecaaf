using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Faults;

namespace ActorQuorum.Tests.Cluster;

public sealed class ExactlyOnceTests
{
    private static readonly TimeSpan s_sessionTime = TimeSpan.FromSeconds(10);

    private readonly SimulatedCluster _cluster = new(3, seed: 1, node => node with
    {
        Limits = node.Limits with { WriteSessionTime = s_sessionTime, IdempotencyKeyTime = 3 * s_sessionTime },
        Log = node.Log with { ReserveBytes = 1 << 20 },
        Snapshot = new SnapshotOptions { Entries = 20, TrailingEntries = 2, HeldEntries = 20 },
    });

    private readonly SimulatedNode _leader;
    private readonly SimulatedNode _follower;

    public ExactlyOnceTests()
    {
        _leader = _cluster.RunUntilLeader();
        _follower = _cluster.Nodes.First(node => node != _leader);
        _cluster.RunUntil(() => _cluster.Nodes.All(node => node.View.Level == FeatureLevel.Current), "the level has risen");
    }

    [Theory]
    [InlineData("Forward", false)]
    [InlineData("Forward", true)]
    [InlineData("ForwardReply", false)]
    [InlineData("ForwardReply", true)]
    public void A_forwarded_write_survives_its_leader(string lost, bool isSilent)
    {
        _cluster.Drop(message => message.Kind == lost);
        var put = lost == "Forward" ? _cluster.Put(_follower, "a", "1") : _cluster.CompareAndSet(_follower, "a", null, "1");
        _cluster.RunFor(TimeSpan.FromSeconds(0.2));
        _cluster.Drop(null);

        if (isSilent) _cluster.Isolate(_leader);
        else _cluster.Crash(_leader);

        (Finish(put).Result?.Revision, _follower.Revision).ShouldBe((2, 2));
    }

    [Fact]
    public void The_late_answer_of_a_former_leader_counts()
    {
        _cluster.Delay(message => message.Kind == "ForwardReply" ? TimeSpan.FromSeconds(2) : TimeSpan.Zero);
        var put = _cluster.CompareAndSet(_follower, "a", null, "1");
        _cluster.RunFor(TimeSpan.FromSeconds(0.1));
        _cluster.Drop(message => message.Kind == "Forward" || (message.From == _follower.Name && message.Kind == "RequestVote"));

        _cluster.Pause(_leader, TimeSpan.FromSeconds(10));

        (Finish(put).Result?.Revision, _cluster.Leader == _leader).ShouldBe((2, false));
    }

    [Fact]
    public void A_put_whose_entry_reaches_its_follower_in_a_snapshot_is_answered()
    {
        _cluster.Drop(message => message.To == _follower.Name && message.Kind == "AppendEntries");
        var put = _cluster.Put(_follower, "a", "1", timeoutSeconds: 9);
        _cluster.RunUntil(() => _leader.Revision == 2, "the leader has applied the write");
        for (var i = 0; i < 60; i++) Finish(_cluster.Put(_leader, "b", "1"));

        _cluster.Drop(null);

        (Finish(put).Result?.Revision, _leader.Revision).ShouldBe((2, 62));
    }

    [Fact]
    public void A_deposed_leader_sends_its_own_write_to_the_new_one()
    {
        _cluster.Isolate(_leader);

        // Its entry puts the others beyond the end of the next leader's log, so nothing replaces them.
        _cluster.Put(_leader, "given up", "", timeoutSeconds: 0.1);
        SimulatedRequest[] puts = [.. Enumerable.Range(0, 5).Select(i => _cluster.Put(_leader, "a", $"{i}"))];
        _cluster.RunUntil(() => _cluster.Leader is { } next && next != _leader, "another leader");

        _cluster.Heal();

        puts.Select(put => Finish(put).Result?.Revision).ShouldBe([2, 3, 4, 5, 6]);
    }

    [Fact]
    public void A_retry_gets_its_result_from_a_snapshot_after_the_others_have_restarted()
    {
        var put = ApplyWithoutAnswer(timeoutSeconds: 9);
        for (var i = 0; i < 60; i++) Finish(_cluster.Put(_leader, "b", "1"));
        foreach (var node in _cluster.Nodes.Where(node => node != _follower)) _cluster.Crash(node);
        _cluster.RunFor(TimeSpan.FromSeconds(1));

        _cluster.Heal();
        foreach (var node in _cluster.Nodes.Where(node => node != _follower)) _cluster.Restart(node);

        (Finish(put).Result?.Revision, _leader.LogBaseIndex > 20, _cluster.Leader!.Revision).ShouldBe((2, true, 62));
    }

    [Fact]
    public void A_full_disk_does_not_refuse_the_retry_of_a_write_that_succeeded()
    {
        var put = ApplyWithoutAnswer(timeoutSeconds: 9);
        foreach (var node in _cluster.Nodes) _cluster.FillDisk(node, freeBytes: 1 << 19);
        _cluster.RunUntil(() => !_leader.View.Alarms.IsEmpty, "the alarm");

        _cluster.Heal();

        Finish(put).Result.ShouldNotBeNull().Revision.ShouldBe(2);
        Finish(_cluster.Put(_follower, "a", "2")).Error.ShouldBe(QuorumError.NoSpace);
    }

    [Theory]
    [InlineData(3, "no leader")]
    [InlineData(60, "session expired")]
    public void The_outcome_is_unknown_after_the_deadline_or_the_end_of_the_session(int timeoutSeconds, string reason)
    {
        var put = ApplyWithoutAnswer(timeoutSeconds);
        _cluster.RunFor(2 * s_sessionTime);

        _cluster.Heal();

        (Finish(put).Error, _leader.Revision).ShouldBe((QuorumError.OutcomeUnknown, 2));
        put.Message.ShouldNotBeNull().ShouldContain(reason);
    }

    [Fact]
    public void A_node_that_is_far_behind_can_write()
    {
        _cluster.Isolate(_follower);
        Finish(_cluster.Put(_leader, "a", "1"));
        _cluster.RunFor(2 * s_sessionTime);
        var put = _cluster.Put(_follower, "a", "2");

        _cluster.Heal();

        (Finish(put).Result?.Revision, _leader.Revision).ShouldBe((3, 3));
    }

    [Fact]
    public void A_key_outlives_its_leader_and_then_expires_and_the_log_stops_growing()
    {
        var command = WriteEnvelope.AddKey(StringCommands.Put("a", "1").Span, "key"u8);
        long Write(SimulatedNode node) =>
            Finish(_cluster.Send(node, RequestKind.Command, Consistency.Serializable, command)).Result!.Revision;
        Write(_leader).ShouldBe(2);
        _cluster.Crash(_leader);
        _cluster.RunFor(2.5 * s_sessionTime);
        Write(_follower).ShouldBe(2);

        _cluster.RunFor(s_sessionTime);
        Write(_follower).ShouldBe(3);

        _cluster.RunFor(4 * s_sessionTime);
        var entries = _cluster.Committed;
        _cluster.RunFor(s_sessionTime);
        (_cluster.Committed, _follower.View.Writes.OldestSessionUse, _follower.View.Writes.OldestKey).ShouldBe((entries, 0, 0));
    }

    [Fact]
    [Trait("Length", "long")]
    public void The_simulator_repeats_writes()
    {
        var options = new SimulationOptions { Seed = 0, Nodes = 3, Duration = TimeSpan.FromSeconds(10), Faults = [FaultKind.Duplication] };

        // A seed can leave the fault out.
        Enumerable.Range(1, 10).Select(seed => new SimulationRun(options with { Seed = (ulong)seed }).Execute().Coverage)
            .Any(reached => reached.DuplicateWrites > 0).ShouldBeTrue();
    }

    /// <summary>Lets the leader apply a write, and cuts its follower off before the answer arrives.</summary>
    private SimulatedRequest ApplyWithoutAnswer(int timeoutSeconds)
    {
        _cluster.Drop(message => message.Kind == "ForwardReply");
        var put = _cluster.CompareAndSet(_follower, "a", null, "1", timeoutSeconds);
        _cluster.RunUntil(() => _leader.Revision == 2, "the leader has applied the write");
        _cluster.Isolate(_follower);
        _cluster.RunFor(TimeSpan.FromSeconds(1));
        _cluster.Network.Disconnect(_follower.Id, _leader.Id);
        return put;
    }

    private SimulatedRequest Finish(SimulatedRequest request)
    {
        _cluster.RunUntil(() => request.IsEnded, "an answer", withinSeconds: 70);
        return request;
    }
}
