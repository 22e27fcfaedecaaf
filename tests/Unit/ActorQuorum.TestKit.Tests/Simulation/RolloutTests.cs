using ActorQuorum.BackgroundTasks;
using ActorQuorum.BackgroundTasks.Upgrades;
using ActorQuorum.Configuration;
using ActorQuorum.Processors;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>
/// If any member lacks a processor, commands for that processor are rejected before they reach the log, so that no node has to
/// stop.
/// </summary>
[Trait("Row", "CO-2")]
public sealed class RolloutTests
{
    /// <summary>Enough time for a heartbeat and its answer.</summary>
    private static readonly TimeSpan s_heartbeatRoundTrip = TimeSpan.FromMilliseconds(60);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_processor_can_be_used_when_all_members_have_it(ulong seed)
    {
        var cluster = Cluster(seed);
        var leader = cluster.RunUntilLeader();
        var outdatedNode = cluster.Nodes.First(node => node != leader);
        RestartWithBuild(cluster, outdatedNode);
        Settle(cluster);

        foreach (var receiver in cluster.Nodes)
            GetRejection(cluster, receiver)
                .ShouldBe($"{outdatedNode.Name} runs a build without processor 'new': roll the build out there first");
        foreach (var receiver in cluster.Nodes) Call(cluster, receiver, "old").Result!.IsSuccess.ShouldBeTrue();
        cluster.Nodes.ShouldAllBe(node => node.IsRunning);

        RestartWithBuild(cluster, outdatedNode, "new");
        Settle(cluster);
        foreach (var receiver in cluster.Nodes) Call(cluster, receiver).Result!.IsSuccess.ShouldBeTrue();
        Settle(cluster);
        cluster.Nodes.ShouldAllBe(node => node.Content["new"] == "3" && node.Content["old"] == "3");
    }

    [Fact]
    public void A_command_is_held_if_the_time_for_the_members_answers_ends_during_its_admission()
    {
        var leader = new HandlerCluster().Leader.Actors!.Replica;
        var now = TimeSpan.Zero;
        var context = new BackgroundTaskContext(leader.View, () => now += leader.Options.Election.Timeout * 0.6, _ => { });
        context.Update(leader.View.Core);
        var rollout = new ProcessorRollout(context, leader.Options.Election, leader.Store.Processors, leader.Peers, leader.Logger);
        rollout.Handle(new Elected());

        var hold = rollout.Admit(new(RequestKind.Command, Consistency.Linearizable, default, default, null!) { Processor = "add" });

        hold.ShouldNotBeNull().CanWait.ShouldBeTrue();
    }

    [Fact]
    public void An_isolated_member_stops_blocking_commands_after_an_election_timeout()
    {
        var cluster = Cluster(5);
        var leader = cluster.RunUntilLeader();
        var isolatedNode = cluster.Nodes.First(node => node != leader);
        RestartWithBuild(cluster, isolatedNode);
        Settle(cluster);
        cluster.Isolate(isolatedNode);
        GetRejection(cluster, leader).ShouldStartWith(isolatedNode.Name);
        cluster.RunFor(new ElectionOptions().Timeout + s_heartbeatRoundTrip);
        Call(cluster, leader).Result!.IsSuccess.ShouldBeTrue();
    }

    [Fact]
    public void A_member_that_was_rolled_back_to_an_older_build_is_detected()
    {
        var cluster = Cluster(6, options => options with { Snapshot = new() { Entries = 20, TrailingEntries = 5 } });
        var leader = cluster.RunUntilLeader();
        var rolledBackNode = cluster.Nodes.First(node => node != leader);
        Call(cluster, leader).Result!.IsSuccess.ShouldBeTrue();
        for (var i = 0; i < 50; i++) cluster.RunUntilEnded(cluster.Put(leader, $"k{i}", "v"));
        Settle(cluster);
        cluster.RunUntil(() => rolledBackNode.SnapshotIndex > 20, "a snapshot");

        RestartWithBuild(cluster, rolledBackNode);
        Settle(cluster);

        GetRejection(cluster, leader)
            .ShouldBe($"{rolledBackNode.Name} runs a build without processor 'new': roll the build out there first");
        GetRejection(cluster, rolledBackNode).ShouldStartWith(rolledBackNode.Name);
        cluster.Nodes.ShouldAllBe(node => node.IsRunning);
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(11)]
    [InlineData(12)]
    [InlineData(13)]
    [InlineData(14)]
    public void A_new_leader_checks_the_other_members_before_it_logs_waiting_commands(ulong seed)
    {
        var cluster = Cluster(seed);
        var leader = cluster.RunUntilLeader();
        var outdatedNode = cluster.Nodes.First(node => node != leader);
        var other = cluster.Nodes.First(node => node != leader && node != outdatedNode);
        RestartWithBuild(cluster, outdatedNode);
        Settle(cluster);

        // The old leader crashes, and the pending commands reach the new leader in its first turn. If the new leader itself lacks
        // the processor, it rejects them immediately.
        cluster.Crash(leader, CrashMode.LoseUnsynced);
        SimulatedRequest[] waiting = [cluster.Enqueue(other, "new", "1"), cluster.Enqueue(outdatedNode, "new", "1")];
        cluster.RunUntil(() => waiting.All(request => request.IsEnded), "answers");

        waiting.ShouldAllBe(request => request.Error == QuorumError.UnknownProcessor);
        waiting.Select(request => request.Message).Distinct().ShouldHaveSingleItem();
        waiting[0].Message!.ShouldContain(outdatedNode.Name);
        cluster.Restart(leader);
        Settle(cluster);
        GetRejection(cluster, other).ShouldContain(outdatedNode.Name);
        cluster.HandOver(cluster.Leader!);
        cluster.RunFor(TimeSpan.FromSeconds(1));
        GetRejection(cluster, other).ShouldContain(outdatedNode.Name);
        cluster.Nodes.ShouldAllBe(node => node.IsRunning);

        RestartWithBuild(cluster, outdatedNode, "new");
        Settle(cluster);
        Call(cluster, outdatedNode).Result!.IsSuccess.ShouldBeTrue();
    }

    [Theory]
    [InlineData("ProcessorsRequest")]
    [InlineData("ProcessorsReply")]
    public void Lost_processor_requests_and_replies_are_retried(string kind)
    {
        var cluster = Cluster(7);
        var leader = cluster.RunUntilLeader();
        var outdatedNode = cluster.Nodes.First(node => node != leader);
        var dropCount = 0;
        cluster.Drop(message =>
            message.Kind == kind && (message.From == outdatedNode.Name || message.To == outdatedNode.Name) && ++dropCount < 3);
        RestartWithBuild(cluster, outdatedNode);
        Settle(cluster);

        GetRejection(cluster, leader).ShouldBe($"{outdatedNode.Name} runs a build without processor 'new': roll the build out there first");
        dropCount.ShouldBeGreaterThanOrEqualTo(3);
    }

    [Fact]
    public void A_member_that_never_replies_is_treated_as_having_no_processors()
    {
        // Simulates a member that runs an earlier release and ignores the request.
        var cluster = Cluster(8);
        var leader = cluster.RunUntilLeader();
        var legacyNode = cluster.Nodes.First(node => node != leader);
        cluster.Drop(message => message.Kind == "ProcessorsReply" && message.From == legacyNode.Name);
        RestartWithBuild(cluster, legacyNode, "new");
        Settle(cluster);

        var before = cluster.Now;
        GetRejection(cluster, leader).ShouldStartWith($"{legacyNode.Name} did not report whether it has processor 'new'");
        (cluster.Now - before).ShouldBeLessThan(new ElectionOptions().Timeout + s_heartbeatRoundTrip);
        cluster.Nodes.ShouldAllBe(node => node.IsRunning);
        cluster.Drop(null);
        cluster.RunFor(TimeSpan.FromSeconds(6));
        Call(cluster, leader).Result!.IsSuccess.ShouldBeTrue();
    }

    [Fact]
    public void A_build_that_changed_during_a_partition_is_detected()
    {
        var cluster = Cluster(9);
        var leader = cluster.RunUntilLeader();
        var changedNode = cluster.Nodes.First(node => node != leader);
        Call(cluster, leader, "old").Result!.IsSuccess.ShouldBeTrue();
        cluster.RunFor(TimeSpan.FromSeconds(1));
        cluster.Isolate(changedNode);
        RestartWithBuild(cluster, changedNode);
        cluster.Heal();
        cluster.RunFor(TimeSpan.FromSeconds(6));

        GetRejection(cluster, leader).ShouldStartWith(changedNode.Name);
    }

    [Fact]
    public void A_command_is_rejected_if_a_learner_lacks_its_processor()
    {
        var cluster = Cluster(10);
        var leader = cluster.RunUntilLeader();
        var learner = cluster.Add();
        learner.Builder = Build();
        cluster.RunUntilEnded(cluster.AttachLearners(leader, learner));
        Call(cluster, leader).Result!.IsSuccess.ShouldBeTrue("the learner is not running yet");

        learner.Builder = Build("new");
        cluster.Join(learner);
        Settle(cluster);
        RestartWithBuild(cluster, learner, "new", "newer");
        Settle(cluster);
        Call(cluster, leader).Result!.IsSuccess.ShouldBeTrue();
        foreach (var node in cluster.Nodes.Where(node => node != learner)) RestartWithBuild(cluster, node, "new", "newer");
        RestartWithBuild(cluster, learner, "new");
        Settle(cluster);

        GetRejection(cluster, cluster.Leader!, "newer").ShouldStartWith(learner.Name);
        GetRejection(cluster, learner, "newer").ShouldStartWith(learner.Name);
        cluster.RunUntilEnded(cluster.Detach(cluster.Leader!, learner));
        cluster.RunFor(TimeSpan.FromSeconds(3));
        Call(cluster, cluster.Leader!, "newer").Result!.IsSuccess.ShouldBeTrue();
    }

    private static SimulatedCluster Cluster(ulong seed, Func<NodeOptions, NodeOptions>? configure = null) =>
        new(3, seed, configure, build: builder => Add(builder, "new"));

    /// <summary>Restarts a node with another build that has these additional processors.</summary>
    private static void RestartWithBuild(SimulatedCluster cluster, SimulatedNode node, params string[] processors)
    {
        cluster.Crash(node, CrashMode.ProcessOnly);
        node.Builder = Build(processors);
        cluster.Restart(node);
    }

    private static QuorumBuilder Build(params string[] processors) => Add(new(), processors);

    private static QuorumBuilder Add(QuorumBuilder builder, params string[] processors)
    {
        foreach (var name in processors.Append("old")) builder.AddProcessor(name, (store, _) => Count(store, name));
        return builder;
    }

    private static Bytes Count(ProcessorTransaction store, string name)
    {
        Bytes count = $"{int.Parse(store.Get(name)?.ToString() ?? "0", System.Globalization.CultureInfo.InvariantCulture) + 1}";
        store.Put(name, count);
        return count;
    }

    /// <summary>Waits until all nodes have applied the same entries and have replied to the leader since they started.</summary>
    private static void Settle(SimulatedCluster cluster)
    {
        cluster.RunUntilConverged();
        cluster.RunFor(2 * s_heartbeatRoundTrip);
    }

    private static SimulatedRequest Call(SimulatedCluster cluster, SimulatedNode receiver, string processor = "new")
    {
        var request = cluster.Enqueue(receiver, processor, default);
        cluster.RunUntilEnded(request);
        if (request.Result is null) throw new InvalidOperationException($"{request.Error}: {request.Message}");
        return request;
    }

    private static string GetRejection(SimulatedCluster cluster, SimulatedNode receiver, string processor = "new")
    {
        var lastIndex = cluster.Leader!.Core.Log.LastIndex;
        var request = cluster.Enqueue(receiver, processor, default);
        cluster.RunUntilEnded(request);
        request.Error.ShouldBe(QuorumError.UnknownProcessor);
        cluster.Leader!.Core.Log.LastIndex.ShouldBe(lastIndex, "nothing was logged");
        return request.Message!;
    }
}
