using System.Collections.Concurrent;
using System.Globalization;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;
using Xunit.Abstractions;
using static ActorQuorum.EndToEnd.Tests.Costs.RandomRequests;

namespace ActorQuorum.EndToEnd.Tests.Costs;

/// <summary>A leader and a follower whose values exceed their heap, and whose keys fill most of their quota.</summary>
public sealed class SmallHeapTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int HeapBytes = 96 << 20;
    private const int Clients = 6;
    private const int RequestsPerClient = 25;

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(3);

    private readonly ConcurrentDictionary<string, int> _outcomes = [];
    private long _revision;

    private RealCluster Cluster { get; } =
        new(2, RealCluster.SteadyLeader + "actorquorum { limits.request-timeout = 20s, storage.quota = 38MiB }", HeapBytes);

    public Task InitializeAsync() => Cluster.StartAsync();

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    [Trait("Length", "long")]
    public async Task Random_requests_are_answered_or_refused_and_the_members_live_and_replay_them()
    {
        var seed = int.Parse(Environment.GetEnvironmentVariable("ACTORQUORUM_REQUEST_SEED") ?? "1", CultureInfo.InvariantCulture);
        await FillAsync(Cluster.Nodes[0]);

        await Task.WhenAll(Enumerable.Range(0, Clients).Select(client => RunClientAsync(Cluster.Nodes[client % 2], (seed * 100) + client)));

        foreach (var (outcome, count) in _outcomes) output.WriteLine($"{count} {outcome}");
        _outcomes["answered"].ShouldBeGreaterThan(Clients * RequestsPerClient / 4);
        await ShouldBeEmptiedAndReplayedAsync();
    }

    [Fact]
    public async Task A_burst_of_small_transactions_stops_at_the_quota()
    {
        const int parts = 600;
        var leader = await Cluster.LeaderAsync();
        using var endpoint = new Endpoint(leader.ClientAddress);

        // Together, these keys would take twice the heap. How many the node takes depends on its speed, but it must survive them.
        await Task.WhenAll(Enumerable.Range(0, parts).Select(SendPartAsync));

        // One transaction at a time cannot overload it, so only the quota can end these.
        for (var part = parts; part < 2 * parts && !IsFull(); part++) await SendPartAsync(part);
        IsFull().ShouldBeTrue(Cluster.Describe());
        await ShouldBeEmptiedAndReplayedAsync();

        Task SendPartAsync(int part) =>
            TryAsync(leader, $"part {part}", () => SendAsync(endpoint, Nest(Enumerable.Range(part * 2000, 2000).Select(PutSmall))));

        bool IsFull() => _outcomes.Keys.Any(outcome => outcome.Contains("space exceeded"));
    }

    private static RequestOp PutSmall(int number) => new() { RequestPut = new() { Key = SmallKey(number) } };

    private async Task FillAsync(RealNode node)
    {
        using var endpoint = new Endpoint(node.ClientAddress);
        for (var id = 1; id <= Leases; id++) await SendAsync(endpoint, new LeaseGrantRequest { ID = id, TTL = 3600 });
        var value = new byte[1_200_000];
        for (var number = 0; number < LargeKeys; number++)
        {
            value[^1] = (byte)(number * 37);
            await SendAsync(endpoint, new PutRequest { Key = LargeKey(number), Value = ByteString.CopyFrom(value) });
        }

        foreach (var puts in Enumerable.Range(0, SmallKeys).Select(PutSmall).Chunk(4096))
        {
            for (var i = 0; i < puts.Length; i += 2) puts[i].RequestPut.Lease = 1 + (i % Leases);
            await SendAsync(endpoint, Nest(puts));
        }
    }

    private async Task RunClientAsync(RealNode node, int seed)
    {
        using var endpoint = new Endpoint(node.ClientAddress);
        var requests = new RandomRequests(seed);
        for (var i = 0; i < RequestsPerClient; i++)
        {
            var request = requests.Next(Volatile.Read(ref _revision));
            await TryAsync(node, $"request {i} of seed {seed}", () => SendAsync(endpoint, request));
        }
    }

    private async Task SendAsync(Endpoint endpoint, IMessage request)
    {
        var header = request is WatchCreateRequest watch ? await WatchAsync(endpoint, watch) : await CallAsync(endpoint, request);
        Volatile.Write(ref _revision, header.Revision);
    }

    private static async Task<ResponseHeader> CallAsync(Endpoint endpoint, IMessage request)
    {
        var name = request is CompactionRequest ? "Compact" : request.Descriptor.Name.Replace("Request", "");
        var method = EtcdMethods.Encoded(name.StartsWith("Lease", StringComparison.Ordinal) ? "Lease" : "KV", name);
        var response = await endpoint.CallAsync(
            (node, options) => node.Calls.AsyncUnaryCall(method, null, options, request.ToByteString()), s_timeout);

        // Every response has its header in the same field, and this one has no other.
        return CompactionResponse.Parser.WithDiscardUnknownFields(true).ParseFrom(response).Header;
    }

    /// <summary>Leaves as soon as the watch is created, while the node prepares its events.</summary>
    private static async Task<ResponseHeader> WatchAsync(Endpoint endpoint, WatchCreateRequest request)
    {
        using var stream = endpoint.Calls.AsyncDuplexStreamingCall(EtcdMethods.Watch, null, new(deadline: DateTime.UtcNow + s_timeout));
        await stream.RequestStream.WriteAsync(new() { CreateRequest = request });
        (await stream.ResponseStream.MoveNext()).ShouldBeTrue();
        return stream.ResponseStream.Current.Header;
    }

    /// <summary>Counts the outcome. A refusal must come from the node, and not from a broken connection or an exception.</summary>
    private async Task TryAsync(RealNode node, string name, Func<Task> call)
    {
        var outcome = "answered";
        try
        {
            await call();
        }
        catch (Exception e) when (e is CallFailedException or RpcException)
        {
            outcome = ((e as CallFailedException)?.Status ?? (e as RpcException)?.Status)?.Detail ?? e.Message;
            outcome.ShouldMatch("^(etcdserver|actorquorum): (?!internal error)", $"{name} on {node.Name}\n{Cluster.Describe()}");
        }

        Cluster.Nodes.ShouldAllBe(each => !each.Process!.HasPrinted("is stopping"), $"{name} on {node.Name}\n{Cluster.Describe()}");
        _outcomes.AddOrUpdate(outcome, 1, (_, count) => count + 1);
    }

    /// <summary>Deleting every key at once needs the most memory, because each gets a tombstone.</summary>
    private async Task ShouldBeEmptiedAndReplayedAsync()
    {
        using var endpoint = new Endpoint(Cluster.Nodes[0].ClientAddress);
        var all = new DeleteRangeRequest { Key = SmallKey(0), RangeEnd = ByteString.CopyFromUtf8("t") };
        await TryAsync(Cluster.Nodes[0], "the last delete", () => SendAsync(endpoint, all));
        var before = await ListAsync(Cluster.Nodes[0]);
        before.Select(entry => entry.Key).ShouldNotContain(key => key[0] == 's');
        (await ListAsync(Cluster.Nodes[1])).ShouldBe(before);
        Cluster.Running.Count().ShouldBe(2, Cluster.Describe());
        Cluster.Describe().ShouldNotContain("OutOfMemory");

        foreach (var node in Cluster.Nodes) await node.KillAsync();
        await Cluster.StartAsync();

        foreach (var node in Cluster.Nodes) (await ListAsync(node)).ShouldBe(before);
    }

    private async Task<KeyValue[]> ListAsync(RealNode node)
    {
        var all = new RangeRequest { Key = LargeKey(0), RangeEnd = ByteString.CopyFrom(0), KeysOnly = true, Limit = 1000 };
        var page = await Poll.GetAsync(
            "a read succeeds", async () => await node.RangeAsync(all), Cluster.Describe, alsoWhile: "too many requests|no memory for");
        return [.. page.Kvs];
    }
}
