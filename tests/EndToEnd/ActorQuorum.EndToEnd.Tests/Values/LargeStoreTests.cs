using System.Text.Json.Nodes;
using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.EndToEnd.Tests.Deployment;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;
using static ActorQuorum.EndToEnd.Tests.Values.NumberedValues;

namespace ActorQuorum.EndToEnd.Tests.Values;

/// <summary>Three processes with a store of twice their heap. The steps share one cluster, because filling it takes a while.</summary>
public sealed class LargeStoreTests : IAsyncLifetime
{
    private const int HeapBytes = 96 << 20;
    private const int ValueBytes = 32 << 10;
    private const int Keys = 2 * HeapBytes / ValueBytes;

    /// <summary>The values of this many keys exceed the memory for clients, which is a quarter of the heap.</summary>
    private const int ManyKeys = 1024;

    private readonly NumberedValues _values = new(Keys, ValueBytes);

    private RealCluster Cluster { get; } =
        new(3, RealCluster.SteadyLeader + "actorquorum.snapshot { entries = 100, trailing-entries = 10, rate = 1GiB }", HeapBytes);

    public Task InitializeAsync() => Cluster.StartAsync();

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    [Trait("Length", "long")]
    public async Task A_store_larger_than_the_heap_is_copied_restarted_saved_and_emptied()
    {
        var (n1, n2, n3) = (Cluster.Nodes[0], Cluster.Nodes[1], Cluster.Nodes[2]);
        await Poll.GetAsync("n3 has joined", async () => await n3.PutAsync("first", "write"), Cluster.Describe);
        await n3.KillAsync();
        await _values.WriteAsync(n1);
        await n3.Start().WaitForOutputAsync("is installing a snapshot");
        var changed = (await Poll.GetAsync("a write succeeds", async () => await n3.PutAsync("last", "write"))).Header.Revision + 1;
        await n1.PutAsync(new() { Key = GetKey(0), Value = _values.GetValue(-1) });

        foreach (var node in Cluster.Nodes) await node.KillAsync();
        await Cluster.StartAsync();

        await Task.WhenAll(Cluster.Nodes.Select(node => _values.VerifyAsync(node, revision: changed - 1)));
        (await n1.RangeAsync(new() { Key = GetKey(0), RangeEnd = GetKey(2) })).Kvs.Select(entry => entry.Value)
            .SequenceEqual([_values.GetValue(-1), _values.GetValue(1)]).ShouldBeTrue();
        (await SwapAsync(n2, 7, expected: _values.GetValue(8))).ShouldBeFalse();
        (await SwapAsync(n2, 7, expected: _values.GetValue(7))).ShouldBeTrue();
        using var client = new QuorumClient(n3.ClientAddress);
        var changes = await ReadChangesAsync(client, changed, count: 2);
        changes.Select(change => change.Entry!.Value).ShouldBe([GetBytes(-1), GetBytes(-1)]);
        changes.Select(change => change.Previous!.Value).ShouldBe([GetBytes(0), GetBytes(7)]);

        await ShouldSaveBackupAsync(n3);
        await ShouldReportSizesAsync(n3);
        await ShouldShrinkAsync(n3, client);
    }

    private static async Task<List<StoreChange>> ReadChangesAsync(QuorumClient client, long revision, int count)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        return await client.Store.WatchAsync(StoreRange.StartingWith(Prefix), revision, deadline.Token)
            .SelectMany(changes => changes.Changes).Take(count).ToListAsync(deadline.Token);
    }

    private static async Task<WatchResponse> NextAsync(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> stream)
    {
        (await stream.ResponseStream.MoveNext()).ShouldBeTrue();
        return stream.ResponseStream.Current;
    }

    private static async Task ShouldReportSizesAsync(RealNode node)
    {
        var status = JsonNode.Parse((await CliProcess.RunAsync("status", "-o", "json", "--endpoints", node.ClientAddress)).Output)![0]!;
        ((long)status["memory_bytes"]!).ShouldBeLessThan(HeapBytes / 10);
        ((long)status["store_bytes"]!).ShouldBeGreaterThan(2 * HeapBytes);
        ((long)status["value_files_bytes"]!).ShouldBeGreaterThan(HeapBytes);
        var page = await MetricsPage.ReadAsync(node);
        page.Sum("actorquorum_values_size_bytes").ShouldBeGreaterThan(HeapBytes);
        page.Sum("etcd_mvcc_db_total_size_in_bytes").ShouldBeGreaterThan(2 * HeapBytes);

        // etcd's alert divides these two series. The keys are in index files, so the disk is the limit.
        (page.Sum("etcd_mvcc_db_total_size_in_bytes") / page.Sum("etcd_server_quota_backend_bytes"))
            .ShouldBe(page.Sum("actorquorum_disk_needed_bytes") / page.Sum("actorquorum_disk_limit_bytes"), tolerance: 0.001);
    }

    private Bytes GetBytes(int number) => _values.GetValue(number).Memory;

    private async Task<bool> SwapAsync(RealNode node, int number, ByteString expected) => (await node.TxnAsync(new()
    {
        Compare = { new Compare { Key = GetKey(number), Target = Compare.Types.CompareTarget.Value, Value = expected } },
        Success = { new RequestOp { RequestPut = new() { Key = GetKey(number), Value = _values.GetValue(-1) } } },
    })).Succeeded;

    private async Task ShouldSaveBackupAsync(RealNode node)
    {
        var file = Path.Combine(Cluster.Folder, "backup.snap");
        var saved = await CliProcess.RunAsync("snapshot", "save", file, "--endpoints", node.ClientAddress);
        saved.ExitCode.ShouldBe(0, saved.ToString());
        new FileInfo(file).Length.ShouldBeGreaterThan(2 * HeapBytes);
        File.Delete(file);
    }

    /// <summary>Deletes all keys but a few, while a watch of another key stays open.</summary>
    private async Task ShouldShrinkAsync(RealNode node, QuorumClient client)
    {
        using var endpoint = new Endpoint(node.ClientAddress);
        using var stream = endpoint.Calls.AsyncDuplexStreamingCall(EtcdMethods.Watch, null, new(deadline: DateTime.UtcNow.AddMinutes(5)));
        await stream.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = ByteString.CopyFromUtf8("idle") } });
        var first = (await NextAsync(stream)).Header.Revision + 1;
        for (var from = 0; from < ManyKeys; from += KeysPerRequest)
            await client.Store.DeleteAsync(StoreRange.Between(GetKey(from).Memory, GetKey(from + KeysPerRequest).Memory));
        await client.Store.DeleteAsync(StoreRange.Between(GetKey(ManyKeys).Memory, GetKey(Keys - 1).Memory));

        // All deletes arrive with their previous values, also the one whose values exceed the heap.
        var large = first + (ManyKeys / KeysPerRequest);
        var changes = await ReadChangesAsync(client, first, Keys - 1);
        changes[ManyKeys - 1].Previous!.Value.ShouldBe(GetBytes(ManyKeys - 1));
        changes[^1].Previous!.Value.ShouldBe(GetBytes(Keys - 2));

        await node.CompactAsync(large);
        await Poll.UntilAsync(
            "the value files have shrunk",
            () => Cluster.Nodes.All(each => each.ValueFiles.Sum(file => file.Exists ? file.Length : 0) < HeapBytes / 10), Cluster.Describe);
        (await client.Store.GetAsync(GetKey(Keys - 1).Memory))!.Value.ShouldBe(GetBytes(Keys - 1));
        await node.PutAsync("idle", "no more");
        (await NextAsync(stream)).Events.Single().Kv.Value.ToStringUtf8().ShouldBe("no more");
    }
}
