using ActorQuorum.Node;

namespace ActorQuorum.Tests.Node;

[Trait("Row", "RP-8")]
public sealed class ExportTests
{
    private const int MaxCallers = 16;

    [Fact]
    public async Task A_disposed_export_makes_room_for_another()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1);
        await cluster.LeaderAsync();
        var node = (IServedNode)cluster["n1"];
        for (var i = 0; i <= MaxCallers; i++)
        {
            using var export = await node.ExportAsync(default).InTime();
            var bytes = new byte[export.SizeBytes];
            export.Read(0, bytes).ShouldBe(bytes.Length);
        }
    }

    [Fact]
    public async Task A_cancelled_export_makes_room_for_another()
    {
        // One of two members is running, so there is no leader and nothing to export yet.
        await using var cluster = new InMemoryCluster(2);
        var node = (IServedNode)await cluster.StartAsync("n1");
        using var one = new CancellationTokenSource();
        using var all = new CancellationTokenSource();
        var first = node.ExportAsync(one.Token);
        var others = Enumerable.Range(1, MaxCallers - 1).Select(_ => node.ExportAsync(all.Token)).ToArray();
        await ShouldBeRefusedAsync(node);
        await one.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => first.InTime());
        var late = node.ExportAsync(all.Token);
        await ShouldBeRefusedAsync(node);
        late.IsCompleted.ShouldBeFalse("the late request took the free slot, so the request after it was refused");
        await all.CancelAsync();
        foreach (var call in others.Append(late)) await Should.ThrowAsync<OperationCanceledException>(() => call.InTime());
    }

    private static async Task ShouldBeRefusedAsync(IServedNode node)
    {
        var refusal = await Should.ThrowAsync<QuorumException>(() => node.ExportAsync(default).InTime());
        refusal.Error.ShouldBe(QuorumError.Overloaded);
        refusal.Message.ShouldContain("n1");
    }
}
