using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Hosting;
using ActorQuorum.TestKit.Invariants;
using ActorQuorum.TestKit.Linearizability;
using ActorQuorum.TestKit.Linearizability.Models;
using ActorQuorum.TestKit.Network;
using ActorQuorum.TestKit.Voting;

namespace OldPrograms;

public sealed class TestKitTests
{
    private readonly SimulatedCluster _cluster = new(nodes: 3, seed: 42);

    [Fact]
    public void A_cluster_takes_the_former_rules_and_arguments()
    {
        var leader = _cluster.RunUntilLeader();
        leader.DiskLatency = new DiskLatency(Least: TimeSpan.Zero, Most: TimeSpan.FromMilliseconds(2));
        leader.MostTurnDelay = TimeSpan.FromMilliseconds(1);

        _cluster.Drop((MessageOnTheWay message) => message.From == leader.Name);
        var lost = _cluster.Put(leader, "key", "lost", patienceSeconds: 0.1);
        _cluster.RunUntil(() => lost.IsEnded, "the write times out", withinSeconds: 0.25);
        _cluster.RunUntil(() => _cluster.Leader is { } other && other != leader, "another node leads");
        _cluster.Drop(null);
        var put = _cluster.Put(_cluster.Leader!, "key", "value");
        _cluster.RunUntil(() => put.IsEnded, "the write ends");
        _cluster.RunUntilConverged();

        lost.Result.ShouldBeNull();
        put.Result.ShouldNotBeNull().IsSuccess.ShouldBeTrue();
        leader.Content["key"].ShouldBe("value");
        leader.IsProven.ShouldBeTrue();
        (leader.DiskLatency.Most, leader.MaxTurnDelay).ShouldBe((TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(1)));
        _cluster.Reached.Elections.ShouldBeGreaterThan(1);
    }

    [Fact]
    public void A_node_goes_alone()
    {
        var leader = _cluster.RunUntilLeader();
        _cluster.RunUntilConverged();
        var term = leader.Term;
        _cluster.Crash(leader);

        var alone = _cluster.GoAlone(leader);
        _cluster.Restart(alone);

        _cluster.RunUntil(() => alone.Role == ActorQuorum.Role.Leader, "the node leads itself");
        alone.Term.ShouldBeGreaterThan(term);
    }

    [Fact]
    public void A_violation_is_caught_as_a_broken_promise()
    {
        var broken = Should.Throw<BrokenPromiseException>(() => throw new GuaranteeViolationException("Liveness", "no leader"));

        (broken.Promise, broken.Message).ShouldBe(("Liveness", "Liveness: no leader"));
    }

    [Fact]
    public void A_whole_run_reports_what_it_reached()
    {
        var duration = TimeSpan.FromSeconds(2);
        var run = new SimulationRun(new() { Seed = 1, Nodes = 3, Duration = duration, Faults = [FaultKind.Rot], Snapshots = true });
        var total = new ReachedCounts();

        var report = run.Execute();
        total.Add(report.Reached);

        total.Commits.ShouldBePositive();
        report.Virtual.ShouldBeGreaterThanOrEqualTo(duration);
        FaultKind.Rot.ToString().ShouldBe("DamageLog");
        Nemesis.All.ShouldBeUnique();
    }

    [Fact]
    public void A_run_of_the_constant_election_reports_what_it_reached() =>
        new VotingSimulationRun(new() { Seed = 1, Nodes = 3, Duration = TimeSpan.FromSeconds(2) }).Execute()
            .Reached.Masterships.ShouldBePositive();

    [Fact]
    public void A_counterexample_has_partial_orders()
    {
        var recorder = new HistoryRecorder<KeyValueInput, KeyValueOutput>();
        recorder.Return(recorder.Call(0, KeyValueInput.Put("k", "1")), KeyValueOutput.Done);
        recorder.Return(recorder.Call(0, KeyValueInput.Get("k")), KeyValueOutput.Got("2"));

        var orders = LinearizabilityChecker.Check(new KeyValueModel(), recorder.History).Counterexample!.FurthestOrders;
        PartialOrder order = orders[0];

        order.Steps.Count.ShouldBe(1);
        order.Final.ShouldBe(orders[0].Final);
    }
}
