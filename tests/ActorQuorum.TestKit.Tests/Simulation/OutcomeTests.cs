using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.Processors;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Cluster;
using static ActorQuorum.TestKit.Tests.Simulation.HandlerCluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>A command keeps the outcome that it had on the leader, whatever other calls of its handler do.</summary>
[Trait("Row", "CO-2")]
public sealed class OutcomeTests
{
    private HandlerCluster _rig = new();

    private SimulatedCluster Cluster => _rig.Cluster;

    [Fact]
    public void Each_member_calls_the_handler_once_and_in_the_order_of_the_log()
    {
        var requests = Enumerable.Range(1, 30).Select(number => Cluster.Enqueue(Cluster.Nodes[number % 3], "add", $"{number}")).ToList();
        var entriesBefore = Cluster.Committed;
        _rig.Settle();

        var order = requests.Index().OrderBy(each => each.Item.Result!.Revision).Select(each => $"{each.Index + 1}");
        foreach (var node in Cluster.Nodes) _rig.Calls.Where(call => call.Node == node).Select(call => call.Payload).ShouldBe(order);
        Cluster.Nodes.SelectMany(Problems).ShouldBeEmpty();
        (Cluster.Committed - entriesBefore).ShouldBeLessThan(10, "commands share their entries");
    }

    [Fact]
    public void A_corrected_handler_does_not_change_a_command_that_has_failed()
    {
        _rig.Call(_rig.Leader, "1,000").ShouldContain("failed");
        _rig.Call(_rig.Leader, "5").ShouldBe("5");

        _rig.Handler = AddLeniently;
        _rig.Restart(Cluster.Nodes);

        _rig.Call(_rig.Follower, "2,000").ShouldBe("2005");
        Cluster.Nodes.SelectMany(Problems).ShouldBeEmpty();
    }

    [Fact]
    public void A_handler_that_throws_on_one_member_is_only_a_problem_there()
    {
        var broken = _rig.Follower;
        _rig.Handler = (node, store, payload) => node == broken ? throw new FileNotFoundException() : Add(store, payload);

        _rig.Call(broken, "5").ShouldBe("5");

        broken.Content["sum"].ShouldBe("5");
        Problems(broken).ShouldBe(["processor-differs"]);
        Problems(_rig.Leader).ShouldBeEmpty();
    }

    [Fact]
    public void A_removed_processor_leaves_its_writes()
    {
        _rig.Call(_rig.Leader, "5");

        foreach (var node in Cluster.Nodes) node.Builder = new();
        _rig.Restart(Cluster.Nodes);

        Cluster.Nodes.ShouldAllBe(node => node.Content["sum"] == "5");
    }

    [Fact]
    public void A_repeated_command_gets_its_first_result_without_another_call()
    {
        var command = WriteEnvelope.AddKey(ProcessFields.Encode("add", "5"u8).Span, "key"u8);
        SimulatedRequest Send() => Cluster.Send(_rig.Leader, RequestKind.Command, Consistency.Serializable, command);

        SimulatedRequest[] together = [Send(), Send(), Send()];

        together.Select(_rig.Await).ShouldAllBe(result => result == "5");
        _rig.Await(Send()).ShouldBe("5");
        _rig.Settle();
        _rig.Calls.Count.ShouldBe(3);
    }

    [Fact]
    public void A_leader_without_a_quorum_does_not_pass_on_a_refusal()
    {
        _rig.Handler = (_, _, _) => throw new ProcessorException("the balance is too low");
        Cluster.Isolate(_rig.Leader);

        var request = Cluster.Enqueue(_rig.Leader, "add", "5");

        _rig.Await(request).ShouldNotContain("balance");
        request.Error.ShouldBe(QuorumError.OutcomeUnknown);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void The_largest_outcome_is_one_revision_in_entries_that_fit_a_message()
    {
        _rig = new(configure: node => node with { Limits = node.Limits with { PendingSizeBytes = 2 << 20 } });
        _rig.Handler = (_, store, _) =>
        {
            store.Put("k", new byte[ProcessorTransaction.WriteLimitBytes - 1]);
            return "done";
        };

        _rig.Call(_rig.Follower, "").ShouldBe("done");

        _rig.Restart(_rig.Follower);
        Cluster.Nodes.ShouldAllBe(node => node.Revision == 2 && node.Read("k")!.Length == ProcessorTransaction.WriteLimitBytes - 1);
        Cluster.Invariants.Committed.Entries.Max(each => each.Entry.SizeBytes).ShouldBeLessThan(1 << 20);
    }

    [Fact]
    public void A_rolling_upgrade_executes_no_old_command_again()
    {
        _rig = new(release: SimulatedReleases.Older);
        _rig.Call(_rig.Leader, "1,000");
        _rig.Call(_rig.Leader, "5");
        _rig.Settle();
        _rig.Calls.Clear();

        _rig.Handler = AddLeniently;
        foreach (var node in Cluster.Nodes)
        {
            Cluster.HandOver(node);
            _rig.Settle();
            node.InstalledRelease = SimulatedReleases.Newer;
            _rig.Restart(node);
        }

        _rig.Calls.ShouldBeEmpty();
        Cluster.Nodes.ShouldAllBe(node => node.Level == FeatureLevel.Current && node.Content["sum"] == "5");
    }

    [Fact]
    public void A_follower_that_is_elected_while_it_waits_for_the_copy_executes_its_log()
    {
        _rig = new(release: SimulatedReleases.Older);
        _rig.Call(_rig.Leader, "5");
        _rig.Settle();
        var upgraded = _rig.Follower;
        Cluster.Drop(message => message.Kind == nameof(SnapshotOffer));
        upgraded.InstalledRelease = SimulatedReleases.Newer;
        Cluster.Crash(upgraded);
        Cluster.Restart(upgraded);
        Cluster.RunFor(TimeSpan.FromSeconds(3));
        upgraded.Content.ShouldBeEmpty();

        _rig.Leader.Actors!.HandOver(upgraded.Id);
        _rig.Settle();

        _rig.Call(upgraded, "1").ShouldBe("6");
    }

    [Fact]
    public void A_handler_that_changes_with_the_upgrade_yields_to_the_older_leader()
    {
        _rig = new(release: SimulatedReleases.Older);
        var upgraded = _rig.Follower;
        upgraded.InstalledRelease = SimulatedReleases.Newer;
        upgraded.ChangedKeys.Add("sum");
        _rig.Handler = (node, store, payload) => node == upgraded ? AddLeniently(node, store, payload) : Add(store, payload);
        _rig.Restart(upgraded);

        _rig.Call(_rig.Leader, "1,000").ShouldContain("failed");
        _rig.Settle();

        Cluster.Coverage.Repairs.ShouldBe(1);
        _rig.Call(upgraded, "5").ShouldBe("5");
        upgraded.Content["sum"].ShouldBe("5");
    }

    [Fact]
    public void The_members_compare_their_hashes_once_after_an_upgrade()
    {
        _rig = new(release: SimulatedReleases.Older);
        _rig.Call(_rig.Leader, "5");
        var replies = 0;
        Cluster.Delay(message =>
        {
            if (message.Kind == nameof(DigestReply)) replies++;
            return TimeSpan.Zero;
        });

        foreach (var node in Cluster.Nodes) node.InstalledRelease = SimulatedReleases.Newer;
        _rig.Restart(Cluster.Nodes);
        _rig.Settle();

        replies.ShouldBe(2);
    }

    [Fact]
    public void After_an_upgrade_old_commands_reach_neither_a_restarted_member_nor_an_empty_one()
    {
        _rig = new(release: SimulatedReleases.Older);
        _rig.Call(_rig.Leader, "5");
        foreach (var node in Cluster.Nodes) node.InstalledRelease = SimulatedReleases.Newer;
        _rig.Restart(Cluster.Nodes);

        foreach (var node in Cluster.Nodes) node.Builder = new();
        _rig.Restart(Cluster.Nodes);
        var emptied = _rig.Follower;
        Cluster.Crash(emptied);
        Cluster.Wipe(emptied);
        Cluster.Restart(emptied);
        _rig.Settle();

        Cluster.Nodes.ShouldAllBe(node => node.Content["sum"] == "5");
    }

    [Fact]
    public void A_replay_that_would_change_all_members_stops()
    {
        _rig = new(release: SimulatedReleases.Older);
        _rig.Call(_rig.Leader, "1,000");
        _rig.Call(_rig.Leader, "5");
        _rig.Settle();
        var former = _rig.Handler;

        _rig.Handler = AddLeniently;
        Should.Throw<GuaranteeViolationException>(() => _rig.Restart(Cluster.Nodes)).Message.ShouldContain("start the previous build");

        _rig.Handler = former;
        _rig.Restart(Cluster.Nodes);
        Cluster.Nodes.ShouldAllBe(node => node.Content["sum"] == "5");
    }
}
