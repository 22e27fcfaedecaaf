using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using static ActorQuorum.TestKit.Tests.Simulation.HandlerCluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>A follower runs handlers only to compare outcomes, so that run must delay nothing and report nothing false.</summary>
[Trait("Row", "CO-2")]
public sealed class ComparisonTests
{
    private HandlerCluster _fixture = new();

    private SimulatedCluster Cluster => _fixture.Cluster;

    [Theory]
    [InlineData(10, 11)]
    [InlineData(140, 128)]
    public void A_follower_applies_and_reads_while_its_handler_is_blocked_and_bounds_its_backlog(int commands, int expectedCalls)
    {
        var follower = _fixture.Follower;
        string[] meanwhile = [];
        _fixture.When(follower, "0", () =>
        {
            for (var sent = 0; sent < commands; sent++) _fixture.Call(follower, "1");
            var read = Cluster.Get(follower, "other");
            _fixture.Await(read);
            meanwhile = [follower.Content["sum"], read.Message ?? "read", .. Problems(follower)];
        });

        _fixture.Call(_fixture.Leader, "0");
        _fixture.Settle();
        _fixture.Settle();

        meanwhile.ShouldBe([$"{commands}", "read"]);
        _fixture.PayloadsOn(follower).Length.ShouldBe(expectedCalls);
        _fixture.Call(follower, "2");
        _fixture.Settle();
        _fixture.PayloadsOn(follower)[^1].ShouldBe("2", "comparing resumes");
        Problems(follower).ShouldBeEmpty();
    }

    [Fact]
    public void A_late_comparison_reads_the_state_of_its_entry_after_an_overwrite_and_a_compaction()
    {
        var follower = _fixture.Follower;
        var sumMeanwhile = "";
        _fixture.When(follower, "1", () =>
        {
            _fixture.Call(_fixture.Leader, "2");
            _fixture.Await(Cluster.Put(_fixture.Leader, "sum", "50"));
            _fixture.Await(Cluster.Compact(_fixture.Leader, _fixture.Leader.Revision));
            Cluster.RunFor(TimeSpan.FromSeconds(1));
            sumMeanwhile = follower.Content["sum"];
        });

        _fixture.Call(_fixture.Leader, "1");
        _fixture.Settle();

        sumMeanwhile.ShouldBe("50");
        _fixture.PayloadsOn(follower).ShouldBe(["1", "2"]);
        Problems(follower).ShouldBeEmpty();
    }

    [Fact]
    public void A_new_leader_drops_its_backlog_of_comparisons_for_a_command()
    {
        var follower = _fixture.Follower;
        _fixture.When(follower, "1", () =>
        {
            for (var sent = 0; sent < 5; sent++) _fixture.Call(_fixture.Leader, "2");
            _fixture.Leader.Actors!.HandOver(follower.Id);
            Cluster.RunUntil(() => Cluster.Leader == follower, "the follower leads");
            Cluster.Enqueue(follower, "add", "3");
            Cluster.RunFor(TimeSpan.FromSeconds(0.5));
        });

        _fixture.Call(_fixture.Leader, "1");
        _fixture.Settle();

        _fixture.PayloadsOn(follower).ShouldBe(["1", "3"]);
        follower.Content["sum"].ShouldBe("14");
    }

    [Fact]
    public void A_restart_calls_no_handler_and_logs_nothing_about_old_commands()
    {
        for (var sent = 0; sent < 20; sent++) _fixture.Call(_fixture.Leader, "1");
        _fixture.Settle();
        _fixture.Calls.Clear();
        _fixture.Handler = (_, _, _) => throw new FormatException();

        _fixture.Restart(Cluster.Nodes);

        _fixture.Calls.Count.ShouldBe(0);
        _fixture.Warnings.ShouldNotContain(line => line.Contains("processor"));
        Cluster.Nodes.ShouldAllBe(node => node.Content["sum"] == "20");
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void Only_the_leader_logs_that_changes_were_discarded(bool throwsOnLeader, int expectedLines)
    {
        _fixture.Handler = (node, store, payload) =>
            throwsOnLeader || node != _fixture.Leader ? throw new FormatException("the cause") : Add(store, payload);

        _fixture.Call(_fixture.Leader, "1");
        _fixture.Settle();

        _fixture.Warnings.Count(line => line.Contains("discarded", StringComparison.Ordinal)).ShouldBe(expectedLines);
        _fixture.Warnings.Count(line => line.EndsWith("the cause", StringComparison.Ordinal)).ShouldBe(expectedLines + 2);
    }

    [Fact]
    public void A_crash_in_a_comparison_is_reported_although_a_snapshot_includes_the_entry()
    {
        _fixture = new(configure: node => node with { Snapshot = node.Snapshot with { Entries = 1 } });
        var follower = _fixture.Follower;
        _fixture.When(follower, "1", () =>
        {
            Cluster.RunFor(TimeSpan.FromSeconds(4));
            Cluster.Crash(follower, CrashMode.ProcessOnly);
        });
        _fixture.Call(_fixture.Leader, "1");
        _fixture.Settle();

        Cluster.Restart(follower);
        follower.Content.ShouldContainKey("sum", "the snapshot includes the entry");
        _fixture.Settle();

        Problems(follower).ShouldBe(["processor-crashed"]);
    }
}
