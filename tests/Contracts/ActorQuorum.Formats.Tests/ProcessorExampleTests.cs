using System.Globalization;
using ActorQuorum.Configuration;
using ActorQuorum.Formats.Tests.Harness;
using ActorQuorum.Platform;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Formats.Tests;

public sealed class ProcessorExampleTests
{
    [Fact]
    public async Task A_log_of_commands_needs_its_processor_only_for_the_first_start()
    {
        using var example = new Example("0.11.0-processor/processor");
        await using (var node = await StartAsync(example, quorum => quorum.AddProcessor("add", Add)))
        {
            await ShouldHaveSumsAsync(node, example);
            await Eventually.ShouldBeAsync(() => node.Replica.Snapshots!.Newest is not null, "a snapshot replaces the commands");
        }

        await using var restarted = await StartAsync(example, _ => { });

        await ShouldHaveSumsAsync(restarted, example);
    }

    [Fact]
    public async Task A_log_of_outcomes_needs_no_processor()
    {
        using var example = new Example("0.12.0-processor/processor");

        await using var node = await StartAsync(example, _ => { });

        await ShouldHaveSumsAsync(node, example);
    }

    /// <summary>The sample that wrote the examples deletes no key.</summary>
    [Fact]
    public void A_delete_in_an_outcome_keeps_its_encoding()
    {
        var store = new KeyValueStore();
        store.RaiseLevel(1, FeatureLevel.Outcomes);
        store.Apply(2, (byte[])[3, 1, 0x0a, 1, (byte)'k']);

        store.Apply(3, (byte[])[3, 33, 0, 0, 0x0a, 11, 0x0a, 2, 3, 6, 0x1a, 5, 0x0a, 1, (byte)'k', 0x18, 1]);

        (store.Revision, store.View.Keys.Live).ShouldBe((3, 0));
    }

    private static Task<QuorumNode> StartAsync(Example example, Action<QuorumBuilder> build) =>
        QuorumNode.StartAsync(example.GetOptions("n1") with { Akka = LocalNodes.NetworkSettings($"example{Guid.NewGuid():n}") }, build);

    private static async Task ShouldHaveSumsAsync(QuorumNode node, Example example)
    {
        var sum = (await node.Store.GetAsync("sum")).ShouldNotBeNull();
        $"the sum is {sum.Value}".ShouldBe(example["sums"][^1]);
        sum.ModRevision.ShouldBe(example["sums"].Count + 1);
    }

    private static Bytes Add(ProcessorTransaction store, Bytes payload)
    {
        var before = long.Parse(store.Get("sum")?.ToString() ?? "0", CultureInfo.InvariantCulture);
        store.Put("sum", $"{before + long.Parse(payload.ToString(), CultureInfo.InvariantCulture)}");
        return default;
    }
}
