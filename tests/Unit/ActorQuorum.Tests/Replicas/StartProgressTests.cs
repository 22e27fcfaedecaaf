using ActorQuorum.Replicas;
using ActorQuorum.Tests.Actors;

namespace ActorQuorum.Tests.Replicas;

public sealed class StartProgressTests : IDisposable
{
    private readonly RecordingLoggers _log = new();
    private readonly Replica _node;
    private StartProgress _progress;
    private TimeSpan _now;

    public StartProgressTests()
    {
        _node = TestReplica.CreateRestarted(new RecordedPeers(), entries: 1000, logger: _log);
        _progress = new(
            _node.View, _node.Options.Election, _node.LifecycleStatus, _node.Problems, _node.Logger,
            _node.Storage.Durable.IsLongReplay());
    }

    public void Dispose() => _log.Dispose();

    [Fact]
    public void A_node_has_started_only_after_its_replay_and_after_it_has_caught_up()
    {
        FindLeader(commitIndex: 1500);
        Update(seconds: 3, applied: 400).ShouldBe("n1 is starting: it has replayed 40% of its log (400 of 1000 entries).");
        _progress.IsWorthWaiting.ShouldBeTrue();
        Update(seconds: 1, applied: 500);
        Update(seconds: 2, applied: 1200)
            .ShouldBe("n1 is starting: it is catching up with the leader, and has applied entry 1200 of 1500.");
        (_progress.IsWorthWaiting, _progress.HasStarted, _log.Lines.Count).ShouldBe((false, false, 3));

        Update(seconds: 1, applied: 1500).ShouldBeNull();
        _progress.HasStarted.ShouldBeTrue();
        _log.Lines.Last().ShouldEndWith("n1 has started and is serving reads");
    }

    [Fact]
    public void Nobody_waits_long_for_a_first_member_and_its_errors_name_the_missing_leader()
    {
        Update(seconds: 1, applied: 0).ShouldBe("n1 is starting: it needs a leader before it can replay 1000 entries of its log.");
        _progress.IsWorthWaiting.ShouldBeTrue();
        Update(seconds: 1, applied: 0);
        (_progress.IsWorthWaiting, _progress.HasStarted, _node.View.Starting).ShouldBe((false, false, null));
    }

    [Fact]
    public void A_replay_ends_earlier_if_the_leader_replaces_the_end_of_the_log()
    {
        FindLeader(commitIndex: 700);
        _node.ElectionStatus.Core = _node.View.Core with { LastIndex = 700 };
        Update(seconds: 1, applied: 700).ShouldBeNull();
        _progress.HasStarted.ShouldBeTrue();
    }

    [Fact]
    public void A_short_replay_is_reported_only_if_it_is_slow()
    {
        _progress = new(
            _node.View, _node.Options.Election, _node.LifecycleStatus, _node.Problems, _node.Logger,
            isLongReplay: false);
        FindLeader(commitIndex: 1000);
        Update(seconds: 1, applied: 1).ShouldBeNull();
        Update(seconds: 1, applied: 2).ShouldNotBeNull();
    }

    [Fact]
    public void A_node_that_cannot_catch_up_does_not_claim_to_be_starting()
    {
        FindLeader(commitIndex: 1000);
        _node.MaintenanceStatus.AreSnapshotsFailing = true;
        Update(seconds: 2, applied: 1).ShouldBeNull();
        (_progress.IsWorthWaiting, _progress.HasStarted).ShouldBe((false, false));
    }

    private void FindLeader(long commitIndex)
    {
        _node.ElectionStatus.Core = _node.View.Core with { Leader = new(2) };
        _progress.LeaderIndex = commitIndex;
    }

    private string? Update(int seconds, long applied)
    {
        _node.StorageStatus.State = _node.View.State with { AppliedIndex = applied };
        _progress.Update(_now += TimeSpan.FromSeconds(seconds));
        return _node.Problems.Find(ProblemKind.Starting)?.Description;
    }
}
