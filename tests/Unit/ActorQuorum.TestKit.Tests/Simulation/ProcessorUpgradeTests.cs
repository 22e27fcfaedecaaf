using ActorQuorum.Commands;
using ActorQuorum.DataDirectories;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Processors;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using Google.Protobuf;
using static ActorQuorum.TestKit.Tests.Simulation.HandlerCluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>Opens a log that holds the commands of processors without their outcomes.</summary>
[Trait("Row", "CO-2")]
public sealed class ProcessorUpgradeTests
{
    private HandlerCluster _fixture = new(release: WithoutOutcomes);

    private SimulatedCluster Cluster => _fixture.Cluster;

    [Fact]
    public void Only_the_leader_executes_old_commands_again()
    {
        _fixture.Log("5");
        _fixture.Calls.Clear();

        foreach (var node in Cluster.Nodes) node.InstalledRelease = CommandSet.Current;
        _fixture.Restart(Cluster.Nodes);

        _fixture.Calls.ShouldBe([(_fixture.Leader, "5")]);
        Cluster.Nodes.ShouldAllBe(node => node.Level == FeatureLevel.Current && node.Content["sum"] == "5");
    }

    [Fact]
    public void An_old_cluster_that_has_lost_a_member_is_raised_before_it_serves()
    {
        _fixture.Log("5");
        foreach (var node in Cluster.Nodes) Cluster.Crash(node, CrashMode.ProcessOnly);
        foreach (var node in Cluster.Nodes) node.InstalledRelease = CommandSet.Current;
        foreach (var node in Cluster.Nodes.Take(2)) Cluster.Restart(node);

        _fixture.Call(Cluster.Nodes[0], "1").ShouldBe("6");

        Cluster.Nodes[0].Level.ShouldBe(FeatureLevel.Previous);
        Cluster.Restart(Cluster.Nodes[2]);
        _fixture.Settle();
        Cluster.Nodes.ShouldAllBe(node => node.Level == FeatureLevel.Current && node.Content["sum"] == "6");
    }

    [Fact]
    public void A_member_serves_nothing_below_the_previous_level_and_names_the_leader_to_upgrade()
    {
        var (leader, upgraded) = (_fixture.Leader, _fixture.Follower);
        upgraded.InstalledRelease = CommandSet.Current;
        _fixture.Restart(upgraded);

        var put = Cluster.Put(upgraded, "key", "value");
        _fixture.Await(put);

        (put.Result, upgraded.Actors!.View.HasCaughtUp).ShouldBe((null, false));
        _fixture.Warnings.ShouldContain(line => line.Contains($"below 12. Upgrade the leader {leader.Name}", StringComparison.Ordinal));
    }

    [Fact]
    public void A_follower_that_is_elected_while_it_waits_for_the_copy_executes_its_log()
    {
        _fixture.Log("5");
        _fixture.Settle();
        Cluster.Drop(message => message.Kind == nameof(SnapshotOffer));
        foreach (var node in Cluster.Nodes) Cluster.Crash(node);
        foreach (var node in Cluster.Nodes) node.InstalledRelease = CommandSet.Current;
        foreach (var node in Cluster.Nodes) Cluster.Restart(node);
        Cluster.RunFor(TimeSpan.FromSeconds(3));
        var upgraded = _fixture.Follower;
        upgraded.Content.ShouldBeEmpty();

        _fixture.Leader.Actors!.HandOver(upgraded.Id);
        Cluster.RunUntil(() => Cluster.Leader == upgraded, "the follower leads");

        _fixture.Call(upgraded, "1").ShouldBe("6");
    }

    [Fact]
    public void The_members_compare_their_hashes_once_after_an_upgrade()
    {
        _fixture.Log("5");
        var replies = 0;
        Cluster.Delay(message =>
        {
            if (message.Kind == nameof(DigestReply)) replies++;
            return TimeSpan.Zero;
        });

        foreach (var node in Cluster.Nodes) node.InstalledRelease = CommandSet.Current;
        _fixture.Restart(Cluster.Nodes);
        _fixture.Settle();

        replies.ShouldBe(2);
    }

    [Fact]
    public void After_an_upgrade_old_commands_reach_neither_a_restarted_member_nor_an_empty_one()
    {
        _fixture.Log("5");
        foreach (var node in Cluster.Nodes) node.InstalledRelease = CommandSet.Current;
        _fixture.Restart(Cluster.Nodes);

        foreach (var node in Cluster.Nodes) node.Builder = new();
        _fixture.Restart(Cluster.Nodes);
        var emptied = _fixture.Follower;
        Cluster.Crash(emptied);
        Cluster.Wipe(emptied);
        Cluster.Restart(emptied);
        _fixture.Settle();

        Cluster.Nodes.ShouldAllBe(node => node.Content["sum"] == "5");
    }

    [Fact]
    public void A_replay_that_would_change_all_members_stops()
    {
        _fixture.Log("1,000");
        _fixture.Log("5");
        _fixture.Settle();
        var former = _fixture.Handler;

        _fixture.Handler = AddLeniently;
        Should.Throw<GuaranteeViolationException>(() => _fixture.Restart(Cluster.Nodes)).Message.ShouldContain("start the previous build");

        _fixture.Handler = former;
        _fixture.Restart(Cluster.Nodes);
        Cluster.Nodes.ShouldAllBe(node => node.Content["sum"] == "5");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_first_replay_that_would_lose_conditional_writes_stops_until_the_former_handler_returns(int nodes)
    {
        _fixture = new(nodes, WithoutOutcomes);
        _fixture.Log("1,000");
        var revisions = Array.ConvertAll(["a", "b"], key => Swap(key, 0, "old"));
        Swap("a", revisions[0], "new");
        Swap("b", revisions[1], "new");
        var former = _fixture.Handler;

        _fixture.Handler = AddLeniently;
        Should.Throw<GuaranteeViolationException>(() => StartWithoutNotes(CommandSet.Current))
            .Message.ShouldContain("upgrade with the previous processor handlers");

        _fixture.Handler = former;
        _fixture.Restart(Cluster.Nodes);
        Cluster.Nodes.ShouldAllBe(node => node.Content["a"] == "new" && node.Content["b"] == "new");
    }

    [Fact]
    public void A_first_replay_stops_if_the_new_handler_refuses_an_old_command()
    {
        _fixture = new(nodes: 1, WithoutOutcomes);
        _fixture.Log("5");
        var revision = 0L;
        for (var count = 1; count <= 5; count++) revision = Swap("a", revision, $"{count}");

        _fixture.Handler = (_, _, _) => throw new ProcessorException("no longer allowed");

        Should.Throw<GuaranteeViolationException>(() => StartWithoutNotes(CommandSet.Current)).Message.ShouldContain("would lose");
    }

    [Fact]
    public void A_first_replay_stops_although_each_lost_write_cancels_the_shift()
    {
        _fixture = new(nodes: 1, WithoutOutcomes);
        foreach (var key in (string[])["a", "b"])
        {
            _fixture.Log("1,000");
            Swap(key, Swap(key, 0, "old"), "new");
            Swap($"{key}2", Swap($"{key}2", 0, "old"), "new");
        }

        _fixture.Handler = AddLeniently;

        Should.Throw<GuaranteeViolationException>(() => StartWithoutNotes(CommandSet.Current)).Message.ShouldContain("would lose");
    }

    [Fact]
    public void A_first_replay_stops_if_a_key_loses_a_chain_of_writes_between_others()
    {
        _fixture = new(nodes: 1, WithoutOutcomes);
        _fixture.Log("1,000");
        var revision = 0L;
        for (var count = 0; count < 3; count++)
        {
            revision = Swap("a", revision, $"{count}");
            for (var other = 0; other < 6; other++) Swap($"other{count}{other}", 0, "");
        }

        _fixture.Handler = AddLeniently;

        Should.Throw<GuaranteeViolationException>(() => StartWithoutNotes(CommandSet.Current)).Message.ShouldContain("would lose");
    }

    [Fact]
    public void Revisions_that_no_handler_can_explain_do_not_disturb_a_first_replay()
    {
        _fixture = new(nodes: 1, WithoutOutcomes);
        _fixture.Log("5");
        var first = Swap("a", 0, "first");
        var second = Swap("a", first, "second");
        foreach (var wrong in (long[])[first, 1, second + 1, second + 2, long.MaxValue]) Swap("a", wrong, "lost");

        StartWithoutNotes(CommandSet.Current);

        _fixture.Leader.Content["a"].ShouldBe("second");
        Problems(_fixture.Leader).ShouldBeEmpty();
    }

    [Fact]
    public void An_operator_can_confirm_the_handlers_if_clients_have_made_revisions_up()
    {
        _fixture = new(nodes: 1, WithoutOutcomes);
        var node = _fixture.Leader;
        _fixture.Log("5");
        foreach (var key in (string[])["a", "b"]) Swap(key, Swap(key, 0, "first") - 1, "lost");
        Should.Throw<GuaranteeViolationException>(() => StartWithoutNotes(CommandSet.Current))
            .Message.ShouldContain("create the empty file");

        node.Disk.Open(Path.Combine(node.Options.DataDirectory, "same-handlers"), create: true).Dispose();
        _fixture.Restart(node);

        (node.Content["b"], node.Level).ShouldBe(("first", FeatureLevel.Current));
    }

    [Theory]
    [InlineData("", new string[0])]
    [InlineData("0", new[] { "processor-changed" })]
    public void A_first_replay_reports_a_failed_condition_on_the_value_of_a_handler(string addedDigit, string[] expected)
    {
        _fixture = new(nodes: 1, WithoutOutcomes);
        _fixture.Log("5");
        PutIf(new() { Key = ToBytes("sum"), Target = Compare.Types.CompareTarget.Value, Value = ToBytes("5") }, "a", "written");

        _fixture.Handler = (_, store, payload) => Add(store, $"{payload}{addedDigit}");

        // The newer release would take a snapshot, in which the simulator's own checks find the change.
        StartWithoutNotes(WithoutOutcomes);

        Problems(_fixture.Leader).ShouldBe(expected);
    }

    private static ByteString ToBytes(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>A log of that level comes without noted revisions.</summary>
    private void StartWithoutNotes(CommandSet release)
    {
        foreach (var node in Cluster.Nodes)
        {
            Cluster.Crash(node, CrashMode.ProcessOnly);
            node.Disk.Delete(Path.Combine(node.Options.DataDirectory, RevisionHintFile.FileName));
            node.InstalledRelease = release;
        }

        foreach (var node in Cluster.Nodes) Cluster.Restart(node);
        _fixture.Settle();
    }

    private long Swap(string key, long revision, string value) =>
        PutIf(new() { Key = ToBytes(key), Target = Compare.Types.CompareTarget.Mod, ModRevision = revision }, key, value);

    /// <summary>Returns the store's revision.</summary>
    private long PutIf(Compare condition, string key, string value)
    {
        var txn = new TxnRequest
        {
            Compare = { condition },
            Success = { new RequestOp { RequestPut = new() { Key = ToBytes(key), Value = ToBytes(value) } } },
        };
        var request = Cluster.Send(_fixture.Leader, RequestKind.Command, Consistency.Linearizable, Command.Encode(CommandKind.Txn, txn));
        _fixture.Await(request);
        return request.Result!.Revision;
    }
}
