using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.Stores;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>A range without a limit is complete, unless that would change the result of a command that has no logged outcome.</summary>
[Trait("Row", "CO-2")]
public sealed class ProcessorRangeTests
{
    [Fact]
    public void A_range_without_a_limit_has_every_key()
    {
        var fixture = Fill(new(), keys: 1200);

        fixture.Call(fixture.Follower, "all").ShouldBe("1200");
        fixture.Call(fixture.Follower, "as compiled earlier").ShouldBe("1000");

        fixture.Settle();
        fixture.Warnings.ShouldNotContain(line => line.Contains("processor"));
    }

    [Fact]
    public void A_range_beyond_the_operation_limit_fails_its_command()
    {
        var fixture = Fill(new(nodes: 1), keys: 1200);

        fixture.Call(fixture.Leader, "near the limit").ShouldContain("more than 100000 reads and writes");
    }

    [Theory]
    [InlineData(1000, false)]
    [InlineData(1001, true)]
    public void A_replayed_command_of_an_older_release_keeps_its_result_and_logs_a_truncation(int keys, bool isTruncated)
    {
        var fixture = Fill(new(nodes: 1, HandlerCluster.WithoutOutcomes), keys, isOld: true);
        var node = fixture.Leader;
        fixture.Log("all");
        fixture.Warnings.Clear();

        node.InstalledRelease = CommandSet.Current;
        fixture.Restart(node);

        node.Content["total"].ShouldBe("1000");
        fixture.Warnings.Exists(line => line.Contains("only the first 1000 keys", StringComparison.Ordinal)).ShouldBe(isTruncated);
        fixture.Call(node, "all").ShouldBe($"{keys}");
    }

    private static HandlerCluster Fill(HandlerCluster fixture, int keys, bool isOld = false)
    {
        fixture.Model = Handle;
        fixture.Handler = (_, store, payload) => Handle(store, payload);
        if (isOld) fixture.Log("fill");
        else fixture.Call(fixture.Leader, "fill");
        return fixture;

        Bytes Handle(ProcessorTransaction store, Bytes payload)
        {
            var (puts, gets) = (payload == "fill" ? keys : 0, payload == "near the limit" ? ProcessorTransaction.OperationLimit - 1100 : 0);
            for (var i = 0; i < puts; i++) store.Put($"accounts/{i}", "1");
            for (var i = 0; i < gets; i++) store.Get("other");
            var accounts = StoreRange.StartingWith("accounts/");
            var total = $"{(payload == "as compiled earlier" ? store.Range(accounts, 1000) : store.Range(accounts)).Count}";
            store.Put("total", total);
            return total;
        }
    }
}
