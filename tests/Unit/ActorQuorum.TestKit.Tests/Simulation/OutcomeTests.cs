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
    private HandlerCluster _fixture = new();

    private SimulatedCluster Cluster => _fixture.Cluster;

    [Fact]
    public void Each_member_calls_the_handler_once_and_in_the_order_of_the_log()
    {
        var requests = Enumerable.Range(1, 30).Select(number => Cluster.Enqueue(Cluster.Nodes[number % 3], "add", $"{number}")).ToList();
        var entriesBefore = Cluster.Committed;
        _fixture.Settle();

        var order = requests.Index().OrderBy(each => each.Item.Result!.Revision).Select(each => $"{each.Index + 1}");
        foreach (var node in Cluster.Nodes) _fixture.Calls.Where(call => call.Node == node).Select(call => call.Payload).ShouldBe(order);
        Cluster.Nodes.SelectMany(Problems).ShouldBeEmpty();
        (Cluster.Committed - entriesBefore).ShouldBeLessThan(10, "commands share their entries");
    }

    [Fact]
    public void A_corrected_handler_does_not_change_a_command_that_has_failed()
    {
        _fixture.Call(_fixture.Leader, "1,000").ShouldContain("failed");
        _fixture.Call(_fixture.Leader, "5").ShouldBe("5");

        _fixture.Handler = AddLeniently;
        _fixture.Restart(Cluster.Nodes);

        _fixture.Call(_fixture.Follower, "2,000").ShouldBe("2005");
        Cluster.Nodes.SelectMany(Problems).ShouldBeEmpty();
    }

    [Fact]
    public void A_handler_that_throws_on_one_member_is_only_a_problem_there()
    {
        var broken = _fixture.Follower;
        _fixture.Handler = (node, store, payload) => node == broken ? throw new FileNotFoundException() : Add(store, payload);

        _fixture.Call(broken, "5").ShouldBe("5");

        broken.Content["sum"].ShouldBe("5");
        _fixture.Settle();
        Problems(broken).ShouldBe(["processor-differs"]);
        Problems(_fixture.Leader).ShouldBeEmpty();
    }

    [Fact]
    public void A_removed_processor_leaves_its_writes()
    {
        _fixture.Call(_fixture.Leader, "5");

        foreach (var node in Cluster.Nodes) node.Builder = new();
        _fixture.Restart(Cluster.Nodes);

        Cluster.Nodes.ShouldAllBe(node => node.Content["sum"] == "5");
    }

    [Fact]
    public void A_repeated_command_gets_its_first_result_without_another_call()
    {
        var command = WriteEnvelope.AddKey(ProcessFields.Encode("add", "5"u8).Span, "key"u8);
        SimulatedRequest Send() => Cluster.Send(_fixture.Leader, RequestKind.Command, Consistency.Serializable, command);

        SimulatedRequest[] together = [Send(), Send(), Send()];

        together.Select(_fixture.Await).ShouldAllBe(result => result == "5");
        _fixture.Await(Send()).ShouldBe("5");
        _fixture.Settle();
        _fixture.Calls.Count.ShouldBe(3);
    }

    [Fact]
    public void A_leader_without_a_quorum_does_not_pass_on_a_refusal()
    {
        _fixture.Handler = (_, _, _) => throw new ProcessorException("the balance is too low");
        Cluster.Isolate(_fixture.Leader);

        var request = Cluster.Enqueue(_fixture.Leader, "add", "5");

        _fixture.Await(request).ShouldNotContain("balance");
        request.Error.ShouldBe(QuorumError.OutcomeUnknown);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void The_largest_outcome_is_one_revision_in_entries_that_fit_a_message()
    {
        _fixture = new(configure: node => node with { Limits = node.Limits with { PendingSizeBytes = 2 << 20 } });
        _fixture.Handler = (_, store, _) =>
        {
            store.Put("k", new byte[ProcessorTransaction.WriteLimitBytes - 1]);
            return "done";
        };

        _fixture.Call(_fixture.Follower, "").ShouldBe("done");

        _fixture.Restart(_fixture.Follower);
        Cluster.Nodes.ShouldAllBe(node => node.Revision == 2 && node.Read("k")!.Length == ProcessorTransaction.WriteLimitBytes - 1);
        Cluster.Invariants.Committed.Entries.Max(each => each.Entry.SizeBytes).ShouldBeLessThan(1 << 20);
    }
}
