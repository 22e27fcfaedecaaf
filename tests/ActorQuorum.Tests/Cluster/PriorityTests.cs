using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.TestKit;
using Akka.Actor;

namespace ActorQuorum.Tests.Cluster;

/// <summary>When priorities move the leadership. <see cref="PriorityHealthTests"/> covers the members that must not get it.</summary>
public sealed class PriorityTests
{
    [Fact]
    public void A_member_with_a_higher_priority_takes_over_without_failing_a_write()
    {
        var rig = PriorityCluster.StartWithoutFirst(5, 1, 1);
        var former = rig.Cluster.Leader!.Name;
        rig.Cluster.Restart(rig["n1"]);
        var writes = rig.RunWithWrites(former, seconds: 2);
        rig.NewLeaders.ShouldBeEmpty("the member must be ready for ten election timeouts");

        writes.AddRange(rig.RunWithWrites(former, seconds: 6));
        rig.NewLeaders.ShouldBe(["n1"]);
        writes.ShouldAllBe(write => write.IsEnded && write.Error == null);
        rig.Log.Infos.ShouldContain($"{former} is transferring leadership to n1, which has a higher election.priority (5 instead of 1) ");
        rig.Log.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void The_leadership_moves_directly_to_the_highest_priority()
    {
        var rig = PriorityCluster.Start(9, 5, 1);
        rig.Cluster.Drop(message => message is { From: not "n3", Kind: "RequestVote" });
        rig.RunUntilLeads("n3", 10);
        rig.Cluster.Drop(message => message is { From: "n1", Kind: "RequestVote" });
        rig.Run(1);
        rig.Cluster.Heal();
        rig.Run(8);
        rig.NewLeaders.ShouldBe(["n3", "n1"]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(7)]
    public void Equal_priorities_move_nothing_and_send_no_probes(int priority)
    {
        var rig = PriorityCluster.Start(priority, priority, priority);
        rig.Cluster.RunUntilLeader();
        rig.Run(1);
        HashSet<string> kinds = [];
        rig.Cluster.Delay(message =>
        {
            kinds.Add(message.Kind);
            return TimeSpan.Zero;
        });
        rig.Run(8);
        rig.NewLeaders.Count.ShouldBe(1);
        kinds.ShouldContain("Heartbeat");
        kinds.ShouldNotContain("RequestVote");
    }

    [Fact]
    public void The_wait_doubles_after_each_failed_hand_over()
    {
        var rig = PriorityCluster.StartWithoutFirst(5, 1, 1);
        rig.Cluster.Drop(message => message.Kind == "TimeoutNow");
        rig.Cluster.Restart(rig["n1"]);

        // The attempts follow waits of 3, 6 and 12 seconds. The next wait is 24 seconds.
        rig.Run(40);
        rig.Attempts.ShouldBe(3);
        rig.NewLeaders.ShouldBeEmpty();
        rig.Log.Warnings[^1].ShouldContain("and must be healthy for 24 s before the next attempt");

        rig.Cluster.Heal();
        rig.RunUntilLeads("n1", 15);
    }

    [Fact]
    public void The_wait_doubles_while_a_member_keeps_losing_the_leadership_and_ends_when_it_keeps_it()
    {
        var rig = PriorityCluster.StartWithoutFirst(5, 1, 1);
        foreach (var wait in (double[])[3, 6, 12])
        {
            rig.Cluster.Restart(rig["n1"]);
            rig.RunUntilLeads("n1", wait + 1).ShouldBeGreaterThan(wait);
            rig.Run(wait < 12 ? 1 : 61);
            rig.Cluster.Crash(rig["n1"]);
            rig.Run(2);
        }

        rig.Cluster.Restart(rig["n1"]);
        rig.RunUntilLeads("n1", 4);
    }

    [Fact]
    public void Priority_0_leaves_an_election_to_the_others()
    {
        for (var seed = 1UL; seed <= 10; seed++)
        {
            var rig = new PriorityCluster(seed, 3, [0, 1, 1]);
            rig.Run(3);
            rig.Cluster.Crash(rig.Cluster.Leader!);
            rig.Run(2);
            rig.NewLeaders.ShouldBe(["n2", "n3"], ignoreOrder: true, $"seed {seed}");
        }
    }

    [Fact]
    public void Priority_0_wins_with_the_only_complete_log_and_hands_over_at_once()
    {
        var rig = PriorityCluster.Start(0, 1, 1);
        var leader = rig.Cluster.RunUntilLeader();
        var other = rig[leader.Name == "n2" ? "n3" : "n2"];
        rig.Run(1);
        rig.Cluster.Crash(other);
        rig.RunWithWrites(leader.Name, seconds: 1).ShouldAllBe(write => write.IsEnded && write.Error == null);
        rig.Cluster.Crash(leader);
        rig.Cluster.Restart(other);

        rig.RunUntilLeads("n1", 3);
        rig.RunUntilLeads(other.Name, 0.5);
        rig.Cluster.RunUntilConverged();
        other.Content["key"].ShouldBe("9");
    }

    [Fact]
    public void Priority_0_hands_over_to_a_member_of_an_older_release()
    {
        // The followers' probes are lost, so they are not ready.
        var rig = PriorityCluster.Start(0, 1, 1);
        rig.Cluster.Drop(message => message is { From: not "n1", Kind: "RequestVote" });
        rig.RunUntilLeads("n1", 10);
        rig.Run(1);
        rig.Attempts.ShouldBe(0);

        var leader = rig["n1"].Actors!;
        var reply = leader.Core.Followers.Single(follower => follower.Id == rig["n2"].Id).LastReply!;
        rig.Cluster.Drop(message => message is { From: "n2", Kind: "HeartbeatReply" } or { From: "n3", Kind: "RequestVote" });
        leader.Context.Election.Tell(new Received(reply with { Candidacy = null }));
        rig.Run(0.5);
        rig.NewLeaders.ShouldBe(["n1", "n2"]);
    }

    [Theory]
    [InlineData(9, 0, 1, "n3")]
    [InlineData(9, 1, 0, "n2")]
    [InlineData(9, 2, 3, "n3")]
    [InlineData(9, 3, 2, "n2")]
    public void A_stopping_leader_hands_over_to_the_next_priority(int first, int second, int third, string successor)
    {
        var rig = StartWithFirstAsLeader(first, second, third);
        rig.Cluster.HandOver(rig["n1"]);
        rig.Run(1);
        rig.NewLeaders.ShouldBe([successor]);
    }

    [Fact]
    public void A_stopping_leader_skips_a_higher_priority_that_is_behind()
    {
        var rig = StartWithFirstAsLeader(9, 5, 1);
        rig.Cluster.Drop(message => message is { To: "n2", Kind: "AppendEntries" });
        rig.RunWithWrites("n1", seconds: 1);
        rig.Cluster.HandOver(rig["n1"]);
        rig.Run(1);
        rig.NewLeaders.ShouldBe(["n3"]);
    }

    [Fact]
    public void A_leader_that_has_handed_over_gets_the_role_back_only_after_its_restart()
    {
        var rig = StartWithFirstAsLeader(9, 0, 0);
        rig.Cluster.HandOver(rig["n1"]);
        rig.Run(10);
        rig.NewLeaders.ShouldHaveSingleItem();

        rig.Cluster.Crash(rig["n1"]);
        rig.Cluster.Restart(rig["n1"]);
        rig.RunUntilLeads("n1", 7);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_leader_that_an_operator_has_chosen_keeps_the_role_for_a_minute()
    {
        var rig = StartWithFirstAsLeader(9, 5, 1);
        rig["n1"].Actors!.HandOver(rig["n3"].Id);
        rig.Run(59);
        rig.NewLeaders.ShouldBe(["n3"]);
        rig.Run(10);
        rig.NewLeaders.ShouldBe(["n3", "n1"]);
    }

    [Fact]
    public void A_restart_ends_the_minute_after_a_hand_over()
    {
        var rig = StartWithFirstAsLeader(9, 1, 1);
        rig.Cluster.HandOver(rig["n1"]);
        rig.Run(1);
        rig.Cluster.Crash(rig["n1"]);
        rig.Cluster.Restart(rig["n1"]);
        rig.RunUntilLeads("n1", 7);
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [Trait("Length", "long")]
    public void After_random_faults_the_leadership_settles_at_the_highest_priority(ulong seed)
    {
        int[] priorities = [0, 1, 5, 5, 0, 9];
        var run = new SimulationRun(new()
        {
            Seed = seed, Nodes = 3 + (int)(seed % 2 * 2), Duration = TimeSpan.FromSeconds(12), Snapshots = seed % 4 < 2,
            Changes = seed % 4 == 0, Priorities = PriorityOf,
        });
        run.Execute();

        var cluster = run.Cluster;
        var term = cluster.RunUntilLeader().Term;
        var highest = cluster.Members.Select(node => node.Name).Intersect(cluster.Voters).Max(PriorityOf);
        cluster.RunUntil(() => cluster.Leader is { } leader && PriorityOf(leader.Name) == highest, "the best member leads", 300);
        var settled = cluster.RunUntilLeader().Term;
        settled.ShouldBeLessThanOrEqualTo(term + 2);
        cluster.RunFor(TimeSpan.FromSeconds(10));
        cluster.Leader!.Term.ShouldBe(settled);

        int PriorityOf(string name) => priorities[(name[^1] + (int)(seed % 6)) % priorities.Length];
    }

    private static PriorityCluster StartWithFirstAsLeader(params int[] priorities)
    {
        var rig = PriorityCluster.Start(priorities);
        rig.Cluster.Drop(message => message is { From: not "n1", Kind: "RequestVote" });
        rig.RunUntilLeads("n1", 10);
        rig.Cluster.Heal();
        rig.Run(1);
        rig.Forget();
        return rig;
    }
}
