using ActorQuorum.Configuration;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Events;

namespace ActorQuorum.Api.Tests.Partitions;

public sealed class ClusterScriptTests : global::Akka.TestKit.Xunit2.TestKit
{
    private const string Members = """
        actorquorum.cluster.id = test
        actorquorum.cluster.members {
          east { peer = "east:1", client = "east:2" }, west { peer = "west:1", client = "west:2" }, n4 { peer = "n4:1", client = "n4:2" }
        }

        """;

    private static readonly TimeSpan s_while = TimeSpan.FromSeconds(5);

    [Theory]
    [InlineData("cluster.conf")]
    [InlineData("n2.conf")]
    public void The_files_of_real_nodes_start_a_cluster(string file)
    {
        var cluster = SimulatedCluster.Load(Path.Combine(Repository.Root, "config", file), seed: 1);
        cluster.RunUntilLeader();
        cluster.Voters.ShouldBe(["n1", "n2", "n3"]);
    }

    [Fact]
    public void The_settings_apply()
    {
        var cluster = Start("actorquorum.election.timeout = 8s");
        cluster.Crash(cluster.Leader!);
        Should.Throw<TimeoutException>(() => cluster.RunUntilLeader(withinSeconds: 7)).Message.ShouldContain("seed 1");
        cluster.RunUntilLeader(withinSeconds: 60);
    }

    [Theory]
    [InlineData("actorquorum.election.timout = 1s", "hocon:5")]
    [InlineData("actorquorum.election.protocol = constant", "runs Raft")]
    public void A_wrong_setting_is_refused(string setting, string error) =>
        Should.Throw<ConfigurationException>(() => Start(setting)).Message.ShouldContain(error);

    [Fact]
    public void An_added_node_gets_a_free_name()
    {
        var cluster = Start();
        var added = cluster.Add();
        cluster.Attach(cluster.Leader!, added);
        cluster.Join(added);
        cluster.RunFor(s_while);
        cluster.Voters.ShouldBe(["east", "n4", "west", "n5"]);
    }

    [Fact]
    public void A_probe_gets_each_role_change_once_and_in_order()
    {
        var cluster = Start();
        cluster.Subscribe<RoleChange>(TestActor);
        cluster.Subscribe<RoleChange>(TestActor, change => change.To == Role.Leader);
        cluster.Crash(cluster.Leader!);
        var next = cluster.RunUntilLeader();
        cluster.Unsubscribe(TestActor);
        cluster.Isolate(next);
        cluster.RunFor(s_while);

        ExpectMsg(new RoleChange(next.Name, Role.Follower, Role.Candidate, next.Term));
        ExpectMsg(new RoleChange(next.Name, Role.Candidate, Role.Leader, next.Term));
        HasMessages.ShouldBeFalse();
    }

    [Fact]
    public void An_event_filter_sees_the_log_of_one_node()
    {
        var cluster = Start();
        var leader = cluster.Leader!;
        cluster.LogTo(Sys);
        cluster.Isolate(leader);
        EventFilter.Info(contains: "Leader → Follower", source: leader.Name).ExpectOne(() => cluster.RunFor(s_while));
    }

    [Fact]
    public void Observing_does_not_change_the_run()
    {
        var observed = Start();
        observed.Subscribe<IClusterEvent>(TestActor);
        observed.LogTo(Sys);
        FailOver(observed).ShouldBe(FailOver(Start()));
        HasMessages.ShouldBeTrue();

        static ulong FailOver(SimulatedCluster cluster)
        {
            cluster.Isolate(cluster.Leader!);
            cluster.RunFor(s_while);
            return cluster.TraceHash;
        }
    }

    [Theory]
    [InlineData("drop")]
    [InlineData("delay")]
    [InlineData("typed drop")]
    [InlineData("typed delay")]
    public void A_rule_holds_back_a_snapshot(string rule)
    {
        var cluster = Start("actorquorum.snapshot { entries = 10, trailing-entries = 0 }");
        var follower = cluster.Nodes.First(node => node != cluster.Leader);
        cluster.Crash(follower);
        for (var i = 0; i < 50; i++)
        {
            cluster.Put(cluster.Leader!, $"key{i}", "value");
            cluster.RunFor(TimeSpan.FromMilliseconds(200));
        }

        if (rule == "drop") cluster.Drop(message => message.Kind == "SnapshotOffer");
        if (rule == "delay") cluster.Delay(message => message.Kind == "SnapshotChunk" ? 2 * s_while : TimeSpan.Zero);
        if (rule == "typed drop") cluster.Drop<SnapshotChunk>(chunk => chunk.To == follower.Name);
        if (rule == "typed delay") cluster.Delay<SnapshotOffer>(2 * s_while);
        cluster.Subscribe<SnapshotChunk>(TestActor);
        cluster.Restart(follower);
        cluster.RunFor(s_while);
        follower.Content.ShouldBeEmpty();

        cluster.Heal();
        cluster.RunUntilConverged(withinSeconds: 60);
        ExpectMsg<SnapshotChunk>().To.ShouldBe(follower.Name);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    public void A_rule_for_forwards_also_drops_their_batches(int count)
    {
        var cluster = Start();
        var follower = cluster.Nodes.First(node => node != cluster.Leader);
        cluster.Drop<Forward>();
        cluster.Subscribe<MessageLost>(TestActor);
        for (var i = 0; i < count; i++) cluster.CompareAndSet(follower, $"key{i}", null, "value");
        cluster.RunFor(s_while);
        cluster.Leader!.Content.ShouldBeEmpty();
        ExpectMsg<MessageLost>().Message.ShouldBeOfType<Forward>().From.ShouldBe(follower.Name);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_request_to_a_node_that_is_down_ends_by_its_timeout(bool stopsItself)
    {
        var cluster = Start();
        var node = cluster.Leader!;
        if (stopsItself) cluster.FailNextFlush(node);
        else cluster.Crash(node);
        var put = cluster.Put(node, "key", "value", timeoutSeconds: 2);
        cluster.RunFor(TimeSpan.FromSeconds(2));
        put.Error.ShouldBe(QuorumError.OutcomeUnknown);
    }

    [Fact]
    public void A_partition_replaces_the_previous_one_and_is_in_the_trace()
    {
        var cluster = Start();
        cluster.Partition(["east"], ["west", "n4"]);
        cluster.RunFor(s_while);
        cluster.Partition(["west"], ["east", "n4"]);
        cluster.LastEvents.Last().ShouldEndWith("partition west | east n4");
        cluster.RunUntilLeader().Name.ShouldNotBe("west");
    }

    [Fact]
    public void A_partition_refuses_an_unknown_name() =>
        Should.Throw<ArgumentException>(() => Start().Partition(["east"], ["wset"])).Message.ShouldContain("'wset': use east, n4, west");

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_leader_without_a_majority_is_passed_over(bool isPaused)
    {
        var cluster = Start();
        var old = cluster.Leader!;
        if (isPaused) cluster.Pause(old, s_while);
        else cluster.Isolate(old);
        cluster.RunUntilLeader().ShouldNotBe(old);
    }

    [Fact]
    public void A_failed_seed_prints_its_last_events_and_its_replay()
    {
        var failure = Should.Throw<SimulationFailedException>(() => SimulatedCluster.TrySeeds(5, seed => new(3, seed), cluster =>
        {
            cluster.Crash(cluster.RunUntilLeader());
            cluster.Seed.ShouldBeLessThan(3UL);
        }));
        failure.Message.ShouldMatch(@"(?s)^seed 3, .*Candidate → Leader.*crash n\d.*SimulatedCluster\.Replay\(3, ");
    }

    [Fact]
    public void A_search_that_would_prove_nothing_is_refused()
    {
        Should.Throw<ArgumentException>(() => SimulatedCluster.TrySeeds(0, seed => new(1, seed), _ => { }));
        Should.Throw<ArgumentException>(() => SimulatedCluster.TrySeeds(2, _ => new(1, seed: 1), _ => { }));
        Should.Throw<ArgumentException>(() => SimulatedCluster.TrySeeds(2, seed => new(1, seed), async _ => await Task.Yield()));
    }

    private static SimulatedCluster Start(string settings = "")
    {
        var cluster = SimulatedCluster.Parse(Members + settings, seed: 1);
        cluster.RunUntilLeader(withinSeconds: 60);
        cluster.RunFor(TimeSpan.FromSeconds(1));
        return cluster;
    }
}
