using System.Threading.Channels;
using ActorQuorum.EndToEnd.Tests.Harness;
using dotnet_etcd;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using V3Electionpb;
using V3Lockpb;

namespace ActorQuorum.EndToEnd.Tests.Clients;

/// <summary>The NuGet package dotnet-etcd works with a cluster.</summary>
public sealed class DotnetEtcdTests : IClassFixture<ThreeNodes>, IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(45);

    private readonly RealCluster _cluster;
    private readonly EtcdClient _client;

    public DotnetEtcdTests(ThreeNodes three)
    {
        _cluster = three.Cluster;
        _client = new EtcdClient(
            string.Join(',', _cluster.Nodes.Select(node => $"http://{node.ClientAddress}")),
            configureChannelOptions: options => options.Credentials = ChannelCredentials.Insecure);
    }

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task Keys_and_transactions()
    {
        await _client.PutAsync("net/a", "1");
        await _client.PutAsync("net/b", "2");
        (await _client.GetValAsync("net/a")).ShouldBe("1");
        (await _client.GetRangeValAsync("net/")).ShouldBe(new Dictionary<string, string> { ["net/a"] = "1", ["net/b"] = "2" });

        var txn = new TxnRequest
        {
            Compare = { new Compare { Key = Bytes("net/a"), Target = Compare.Types.CompareTarget.Value, Value = Bytes("1") } },
            Success = { new RequestOp { RequestDeleteRange = new() { Key = Bytes("net/a") } } },
        };
        (await _client.TransactionAsync(txn)).Succeeded.ShouldBeTrue();
        (await _client.TransactionAsync(txn)).Succeeded.ShouldBeFalse();
    }

    [Fact]
    public async Task A_watch_continues_when_the_leader_is_killed()
    {
        var events = Channel.CreateUnbounded<string>();
        var first = await _client.PutAsync("net/watched", "first");
        var watch = await _client.WatchAsync(
            new WatchRequest { CreateRequest = new() { Key = Bytes("net/watched"), StartRevision = first.Header.Revision } },
            (Action<WatchResponse>)(response =>
            {
                foreach (var change in response.Events) events.Writer.TryWrite(change.Kv.Value.ToStringUtf8());
            }));
        (await NextAsync(events.Reader)).ShouldBe("first");

        var leader = await _cluster.LeaderAsync();
        await leader.KillAsync();
        await (await _cluster.LeaderAsync()).PutAsync("net/watched", "second");

        (await NextAsync(events.Reader)).ShouldBe("second");
        _client.CancelWatch(watch);
        leader.Start();
        await _cluster.LeaderAsync();
    }

    [Fact]
    public async Task A_key_lives_as_long_as_its_lease_is_kept_alive()
    {
        // The lease's TTL must outlast a machine stall of a few seconds.
        const int Seconds = 7;
        var lease = await GrantAsync(Seconds);
        await _client.PutAsync(new PutRequest { Key = Bytes("net/alive"), Lease = lease });
        using var stop = new CancellationTokenSource();
        var keepAlive = _client.LeaseKeepAlive(lease, stop.Token);
        var later = await GrantAsync(Seconds);
        await Poll.UntilAsync("a lease without keep-alives has expired", async () => await TimeToLiveAsync(later) < 0);
        (await TimeToLiveAsync(lease)).ShouldBeGreaterThan(0);

        await stop.CancelAsync();
        await Should.ThrowAsync<Exception>(keepAlive);

        await Poll.UntilAsync("the key is deleted", async () => (await _client.GetAsync("net/alive")).Count == 0);
    }

    [Fact]
    public async Task A_lock_waits_for_its_holder()
    {
        var (first, second) = (await GrantAsync(60), await GrantAsync(60));
        var firstLock = await _client.LockAsync("net/lock", first);
        firstLock.Key.ToStringUtf8().ShouldBe($"net/lock/{first:x}");
        var waiting = _client.LockAsync("net/lock", second);
        await Poll.UntilAsync("the second client is waiting", async () => (await _client.GetRangeAsync("net/lock/")).Count == 2);
        waiting.IsCompleted.ShouldBeFalse();

        await _client.UnlockAsync(new UnlockRequest { Key = firstLock.Key });

        (await waiting.WaitAsync(Timeout)).Key.ToStringUtf8().ShouldBe($"net/lock/{second:x}");
        await _client.LeaseRevokeAsync(new() { ID = second });
    }

    [Fact]
    public async Task An_election_has_one_leader_at_a_time()
    {
        var (first, second) = (await GrantAsync(60), await GrantAsync(60));
        var firstCampaign = await _client.CampaignAsync("net/election", first, "one");
        var waiting = _client.CampaignAsync("net/election", second, "two");
        (await _client.LeaderAsync("net/election")).Kv.Value.ToStringUtf8().ShouldBe("one");

        await _client.ProclaimAsync(new ProclaimRequest { Leader = firstCampaign.Leader, Value = Bytes("still one") });
        (await _client.LeaderAsync("net/election")).Kv.Value.ToStringUtf8().ShouldBe("still one");
        await _client.ResignAsync(new ResignRequest { Leader = firstCampaign.Leader });

        (await waiting.WaitAsync(Timeout)).Leader.Lease.ShouldBe(second);
        (await _client.LeaderAsync("net/election")).Kv.Value.ToStringUtf8().ShouldBe("two");
        await _client.LeaseRevokeAsync(new() { ID = second });
        (await Should.ThrowAsync<RpcException>(() => _client.LeaderAsync("net/election"))).Status.Detail.ShouldBe("election: no leader");
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static Task<string> NextAsync(ChannelReader<string> events) => events.ReadAsync().AsTask().WaitAsync(Timeout);

    private async Task<long> GrantAsync(long seconds) => (await _client.LeaseGrantAsync(new LeaseGrantRequest { TTL = seconds })).ID;

    private async Task<long> TimeToLiveAsync(long lease) =>
        (await _client.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = lease })).TTL;
}
