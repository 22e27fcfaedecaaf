using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster.Invariants.Elections;
using Akka.Actor;

namespace ActorQuorum.Tests.Cluster;

/// <summary>When priorities move the leadership. <see cref="PriorityHealthTests"/> covers the members that must not get it.</summary>
public sealed class PriorityTests
{
    [Fact]
    public void A_member_with_a_higher_priority_takes_over_without_failing_a_write()
    {
        var fixture = PriorityCluster.StartWithoutFirst(5, 1, 1);
        var former = fixture.Cluster.Leader!.Name;
        fixture.Cluster.Restart(fixture["n1"]);
        var writes = fixture.RunWithWrites(former, seconds: 2);
        fixture.NewLeaders.ShouldBeEmpty("the member must be ready for ten election timeouts");

        writes.AddRange(fixture.RunWithWrites(former, seconds: 6));
        fixture.NewLeaders.ShouldBe(["n1"]);
        writes.ShouldAllBe(write => write.IsEnded && write.Error == null);
        fixture.Log.Infos.ShouldContain(
            $"{former} is transferring leadership to n1, which has a higher election.priority (5 instead of 1) ");
        fixture.Log.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void The_leadership_moves_directly_to_the_highest_priority()
    {
        var fixture = PriorityCluster.Start(9, 5, 1);
        fixture.Cluster.Drop(message => message is { From: not "n3", Kind: "RequestVote" });
        fixture.RunUntilLeads("n3", 10);
        fixture.Cluster.Drop(message => message is { From: "n1", Kind: "RequestVote" });
        fixture.Run(1);
        fixture.Cluster.Heal();
        fixture.Run(8);
        fixture.NewLeaders.ShouldBe(["n3", "n1"]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(7)]
    public void Equal_priorities_move_nothing_and_send_no_probes(int priority)
    {
        var fixture = PriorityCluster.Start(priority, priority, priority);
        fixture.Cluster.RunUntilLeader();
        fixture.Run(1);
        HashSet<string> kinds = [];
        fixture.Cluster.Delay(message =>
        {
            kinds.Add(message.Kind);
            return TimeSpan.Zero;
        });
        fixture.Run(8);
        fixture.NewLeaders.Count.ShouldBe(1);
        kinds.ShouldContain("Heartbeat");
        kinds.ShouldNotContain("RequestVote");
    }

    [Fact]
    public void The_wait_doubles_after_each_failed_hand_over()
    {
        var fixture = PriorityCluster.StartWithoutFirst(5, 1, 1);
        fixture.Cluster.Drop(message => message.Kind == "TimeoutNow");
        fixture.Cluster.Restart(fixture["n1"]);

        // The attempts follow waits of 3, 6 and 12 seconds. The next wait is 24 seconds.
        fixture.Run(40);
        fixture.Attempts.ShouldBe(3);
        fixture.NewLeaders.ShouldBeEmpty();
        fixture.Log.Warnings[^1].ShouldContain("and must be healthy for 24 s before the next attempt");

        fixture.Cluster.Heal();
        fixture.RunUntilLeads("n1", 15);
    }

    [Fact]
    public void The_wait_doubles_while_a_member_keeps_losing_the_leadership_and_ends_when_it_keeps_it()
    {
        var fixture = PriorityCluster.StartWithoutFirst(5, 1, 1);
        foreach (var wait in (double[])[3, 6, 12])
        {
            fixture.Cluster.Restart(fixture["n1"]);
            fixture.RunUntilLeads("n1", wait + 1).ShouldBeGreaterThan(wait);
            fixture.Run(wait < 12 ? 1 : 61);
            fixture.Cluster.Crash(fixture["n1"]);
            fixture.Run(2);
        }

        fixture.Cluster.Restart(fixture["n1"]);
        fixture.RunUntilLeads("n1", 4);
    }

    [Fact]
    public void Priority_0_leaves_an_election_to_the_others()
    {
        for (var seed = 1UL; seed <= 10; seed++)
        {
            var fixture = new PriorityCluster(seed, 3, [0, 1, 1]);
            fixture.Run(3);
            fixture.Cluster.Crash(fixture.Cluster.Leader!);
            fixture.Run(2);
            fixture.NewLeaders.ShouldBe(["n2", "n3"], ignoreOrder: true, $"seed {seed}");
        }
    }

    [Fact]
    public void Priority_0_wins_with_the_only_complete_log_and_hands_over_at_once()
    {
        var fixture = PriorityCluster.Start(0, 1, 1);
        var leader = fixture.Cluster.RunUntilLeader();
        var other = fixture[leader.Name == "n2" ? "n3" : "n2"];
        fixture.Run(1);
        fixture.Cluster.Crash(other);
        fixture.RunWithWrites(leader.Name, seconds: 1).ShouldAllBe(write => write.IsEnded && write.Error == null);
        fixture.Cluster.Crash(leader);
        fixture.Cluster.Restart(other);

        fixture.RunUntilLeads("n1", 3);
        fixture.RunUntilLeads(other.Name, 0.5);
        fixture.Cluster.RunUntilConverged();
        other.Content["key"].ShouldBe("9");
    }

    [Fact]
    public void Priority_0_hands_over_to_a_member_of_an_older_release()
    {
        // The followers' probes are lost, so they are not ready.
        var fixture = PriorityCluster.Start(0, 1, 1);
        fixture.Cluster.Drop(message => message is { From: not "n1", Kind: "RequestVote" });
        fixture.RunUntilLeads("n1", 10);
        fixture.Run(1);
        fixture.Attempts.ShouldBe(0);

        var leader = fixture["n1"].Actors!;
        var reply = leader.Core.Followers.Single(follower => follower.Id == fixture["n2"].Id).LastReply!;
        fixture.Cluster.Drop(message => message is { From: "n2", Kind: "HeartbeatReply" } or { From: "n3", Kind: "RequestVote" });
        leader.Host.Election.Tell(new Received(reply with { Candidacy = null }));
        fixture.Run(0.5);
        fixture.NewLeaders.ShouldBe(["n1", "n2"]);
    }

    [Theory]
    [InlineData(9, 0, 1, "n3")]
    [InlineData(9, 1, 0, "n2")]
    [InlineData(9, 2, 3, "n3")]
    [InlineData(9, 3, 2, "n2")]
    public void A_stopping_leader_hands_over_to_the_next_priority(int first, int second, int third, string successor)
    {
        var fixture = StartWithFirstAsLeader(first, second, third);
        fixture.Cluster.HandOver(fixture["n1"]);
        fixture.Run(1);
        fixture.NewLeaders.ShouldBe([successor]);
    }

    [Fact]
    public void A_stopping_leader_skips_a_higher_priority_that_is_behind()
    {
        var fixture = StartWithFirstAsLeader(9, 5, 1);
        fixture.Cluster.Drop(message => message is { To: "n2", Kind: "AppendEntries" });
        fixture.RunWithWrites("n1", seconds: 1);
        fixture.Cluster.HandOver(fixture["n1"]);
        fixture.Run(1);
        fixture.NewLeaders.ShouldBe(["n3"]);
    }

    [Fact]
    public void A_leader_that_has_handed_over_gets_the_role_back_only_after_its_restart()
    {
        var fixture = StartWithFirstAsLeader(9, 0, 0);
        fixture.Cluster.HandOver(fixture["n1"]);
        fixture.Run(10);
        fixture.NewLeaders.ShouldHaveSingleItem();

        fixture.Cluster.Crash(fixture["n1"]);
        fixture.Cluster.Restart(fixture["n1"]);
        fixture.RunUntilLeads("n1", 7);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_leader_that_an_operator_has_chosen_keeps_the_role_for_a_minute()
    {
        var fixture = StartWithFirstAsLeader(9, 5, 1);
        fixture["n1"].Actors!.HandOver(fixture["n3"].Id);
        fixture.Run(59);
        fixture.NewLeaders.ShouldBe(["n3"]);
        fixture.Run(10);
        fixture.NewLeaders.ShouldBe(["n3", "n1"]);
    }

    [Fact]
    public void A_restart_ends_the_minute_after_a_hand_over()
    {
        var fixture = StartWithFirstAsLeader(9, 1, 1);
        fixture.Cluster.HandOver(fixture["n1"]);
        fixture.Run(1);
        fixture.Cluster.Crash(fixture["n1"]);
        fixture.Cluster.Restart(fixture["n1"]);
        fixture.RunUntilLeads("n1", 7);
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(2474068)] // The best member's last write was slow, so it needs another write to notice that its disk has recovered.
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
        new BestMemberLeads(cluster, PriorityOf).Require();
        PriorityOf(cluster.RunUntilLeader().Name).ShouldBe(highest);
        var settled = cluster.RunUntilLeader().Term;
        settled.ShouldBeLessThanOrEqualTo(term + 2);
        cluster.RunFor(TimeSpan.FromSeconds(10));
        cluster.Leader!.Term.ShouldBe(settled);

        int PriorityOf(string name) => priorities[(name[^1] + (int)(seed % 6)) % priorities.Length];
    }

    private static PriorityCluster StartWithFirstAsLeader(params int[] priorities)
    {
        var fixture = PriorityCluster.Start(priorities);
        fixture.Cluster.Drop(message => message is { From: not "n1", Kind: "RequestVote" });
        fixture.RunUntilLeads("n1", 10);
        fixture.Cluster.Heal();
        fixture.Run(1);
        fixture.Forget();
        return fixture;
    }
}
