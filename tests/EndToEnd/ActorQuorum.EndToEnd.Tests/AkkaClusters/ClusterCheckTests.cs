using ActorQuorum.Chaos.Checks;
using ActorQuorum.Chaos.Histories;
using ActorQuorum.Chaos.Member;
using Akka.Cluster;
using static ActorQuorum.EndToEnd.Tests.AkkaClusters.MadeUpHistory;

namespace ActorQuorum.EndToEnd.Tests.AkkaClusters;

public sealed class ClusterCheckTests
{
    private static readonly string[] s_running = ["a", "b", "c", "d", "e"];

    private static readonly Entry[] s_whole =
    [
        .. "abcde".Select(process => Sees(10, process, "abcde")),
        .. Jobs.All.Select(job => Works('a', 10, 10.1) with { Job = job }),
    ];

    [Fact]
    public void Two_sides_that_removed_each_other_and_go_on_are_a_violation() =>
        Check(Sees(1, 'a', "abcd"), Sees(1, 'c', "abcd"), Sees(2, 'a', "ab"), Sees(3, 'c', "cd"), Sees(4, 'a', "ab"), Sees(5, 'c', "cd"))
            .ShouldHaveSingleItem().ShouldBe("two clusters at 3.000: a is Up with [a b], and c is Up with [c d]");

    [Fact]
    public void A_side_that_waits_for_the_resolver_and_then_shuts_down_is_allowed() =>
        Check(Sees(1, 'a', "ab"), Sees(2, 'c', "abcd"), Sees(3, 'c', "cd", MemberStatus.Down), Sees(4, 'a', "ab")).ShouldBeEmpty();

    [Fact]
    public void A_new_cluster_after_the_end_of_the_old_one_is_allowed() =>
        Check(Sees(1, 'a', "ab"), Sees(2, 'a', "ab"), Sees(3, 'c', "cd"), Sees(4, 'c', "cd")).ShouldBeEmpty();

    [Fact]
    public void Only_a_downed_process_may_end()
    {
        var exit = new Exit(0) { Time = 3, Process = "a" };
        Check(Sees(1, 'a', "ab"), exit).ShouldHaveSingleItem().ShouldContain("it was not downed");
        Check(Sees(1, 'a', "ab"), Sees(2, 'a', "ab", MemberStatus.Down), exit).ShouldBeEmpty();
    }

    [Fact]
    public void A_wait_that_ran_out_is_a_violation() => Check(new Stall("job does not work")).ShouldBe(["job does not work"]);

    [Fact]
    public void A_cluster_is_whole_only_with_recent_evidence()
    {
        RecoveryCheck.FindObstacle(Create(s_whole), s_running, since: 9).ShouldBeNull();
        RecoveryCheck.FindObstacle(Create(s_whole), s_running, since: 11).ShouldBe("a records no view");
        RecoveryCheck.FindObstacle(Create(s_whole), s_running[1..], since: 9).ShouldBe("only 4 processes are running");
        RecoveryCheck.FindObstacle(Create(s_whole[..^1]), s_running, since: 9).ShouldBe("entity-5 does not work");
    }

    [Fact]
    public void A_cluster_is_not_whole_while_a_removed_member_is_running() =>
        RecoveryCheck.FindObstacle(Create([.. s_whole, Sees(11, 'a', "abcd")]), s_running, since: 9)
            .ShouldBe("e was downed, but is still running");

    [Fact]
    public void A_cluster_is_not_whole_while_a_member_is_unreachable() =>
        RecoveryCheck.FindObstacle(Create([.. s_whole, Sees(11, 'b', "abcde") with { Unreachable = 1 }]), s_running, since: 9)
            .ShouldNotBeNull().ShouldStartWith("b sees");
}
