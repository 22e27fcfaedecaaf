using ActorQuorum.Commands;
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
        _rig.Settle();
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
}
