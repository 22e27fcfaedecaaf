using ActorQuorum.Processors;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>A range without a limit is complete, unless that would change the result of a command that has no logged outcome.</summary>
[Trait("Row", "CO-2")]
public sealed class ProcessorRangeTests
{
    [Fact]
    public void A_range_without_a_limit_has_every_key()
    {
        var rig = Fill(new(), keys: 1200);

        rig.Call(rig.Follower, "all").ShouldBe("1200");
        rig.Call(rig.Follower, "as compiled earlier").ShouldBe("1000");

        rig.Settle();
        rig.Warnings.ShouldNotContain(line => line.Contains("processor"));
    }

    [Fact]
    public void A_range_beyond_the_operation_limit_fails_its_command()
    {
        var rig = Fill(new(nodes: 1), keys: 1200);

        rig.Call(rig.Leader, "near the limit").ShouldContain("more than 100000 reads and writes");
    }

    [Theory]
    [InlineData(1000, false)]
    [InlineData(1001, true)]
    public void A_replayed_command_of_an_older_release_keeps_its_result_and_logs_a_truncation(int keys, bool isTruncated)
    {
        var rig = Fill(new(nodes: 1, SimulatedReleases.Older), keys);
        var node = rig.Leader;
        rig.Call(node, "all").ShouldBe("1000");
        rig.Warnings.Clear();

        node.InstalledRelease = SimulatedReleases.Newer;
        rig.Restart(node);

        node.Content["total"].ShouldBe("1000");
        rig.Warnings.Exists(line => line.Contains("only the first 1000 keys", StringComparison.Ordinal)).ShouldBe(isTruncated);
        rig.Call(node, "all").ShouldBe($"{keys}");
    }

    private static HandlerCluster Fill(HandlerCluster rig, int keys)
    {
        rig.Model = Handle;
        rig.Handler = (_, store, payload) => Handle(store, payload);
        rig.Call(rig.Leader, "fill");
        return rig;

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
