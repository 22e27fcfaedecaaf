using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Server.Etcd.Wire;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using AuthClient = ActorQuorum.Server.Etcd.Wire.Auth.AuthClient;
using LockClient = ActorQuorum.Server.Etcd.Wire.V3Lock.Lock.LockClient;

namespace ActorQuorum.EndToEnd.Tests.Clusters;

/// <summary>Permission checks on watches and leases, over gRPC. The user alice has all permissions for the key a, and none for b.</summary>
public sealed class PermissionTests : IAsyncLifetime, IAsyncDisposable
{
    private readonly RealCluster _cluster = new(1);
    private GrpcChannel _channel = null!;
    private Metadata _root = [];
    private Metadata _alice = [];

    public async Task InitializeAsync()
    {
        await _cluster.StartAsync();
        _channel = GrpcChannel.ForAddress($"http://{_cluster.Nodes[0].ClientAddress}");
        var auth = new AuthClient(_channel);
        await auth.UserAddAsync(new() { Name = "root", Password = "r" });
        await auth.UserGrantRoleAsync(new() { User = "root", Role = "root" });
        await auth.UserAddAsync(new() { Name = "alice", Password = "a" });
        await auth.RoleAddAsync(new() { Name = "a" });
        await auth.RoleGrantPermissionAsync(new()
        {
            Name = "a", Perm = new() { Key = Key("a"), PermType = ActorQuorum.Etcd.Auth.Permission.Types.Type.Readwrite },
        });
        await auth.UserGrantRoleAsync(new() { User = "alice", Role = "a" });
        await auth.AuthEnableAsync(new());
        _root = await LogInAsync("root", "r");
        _alice = await LogInAsync("alice", "a");

        async Task<Metadata> LogInAsync(string name, string password) =>
            new() { { "authorization", (await auth.AuthenticateAsync(new() { Name = name, Password = password })).Token } };
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_watch_needs_permission_for_its_whole_range()
    {
        // etcd's Go client logs in again only if the error text matches exactly.
        (await WatchAsync("a", "", _alice)).ShouldBe("");
        (await WatchAsync("a", "c", _alice)).ShouldBe("rpc error: code = PermissionDenied desc = etcdserver: permission denied");
        (await WatchAsync("b", "", _alice)).ShouldBe("rpc error: code = PermissionDenied desc = etcdserver: permission denied");
        (await WatchAsync("a", "c", _root)).ShouldBe("");
        (await WatchAsync("a", "", [])).ShouldBe("rpc error: code = InvalidArgument desc = etcdserver: user name is empty");
        (await WatchAsync("a", "", new() { { "authorization", "x" } }))
            .ShouldBe("rpc error: code = Unauthenticated desc = etcdserver: invalid auth token");
    }

    [Fact]
    public async Task An_observer_that_loses_its_permission_gets_no_more_values()
    {
        var auth = new AuthClient(_channel);
        var elections = new ActorQuorum.Server.Etcd.Wire.V3Election.Election.ElectionClient(_channel);
        await auth.UserGrantRoleAsync(new() { User = "alice", Role = "root" }, _root);
        var leader = (await elections.CampaignAsync(new() { Name = Key("e"), Value = Key("first") }, _root)).Leader;
        using var observer = elections.Observe(new() { Name = Key("e") }, _alice);
        (await observer.ResponseStream.MoveNext()).ShouldBeTrue();

        await auth.UserChangePasswordAsync(new() { Name = "alice", Password = "a" }, _root);
        await elections.ProclaimAsync(new() { Leader = leader, Value = Key("same password") }, _root);
        (await observer.ResponseStream.MoveNext()).ShouldBeTrue();

        await auth.UserRevokeRoleAsync(new() { Name = "alice", Role = "root" }, _root);
        await elections.ProclaimAsync(new() { Leader = leader, Value = Key("second") }, _root);

        await AssertDeniedAsync(() => observer.ResponseStream.MoveNext());
    }

    [Fact]
    public async Task A_lease_needs_permission_for_its_keys()
    {
        var (leases, keys) = (new Lease.LeaseClient(_channel), new KV.KVClient(_channel));
        (await Should.ThrowAsync<RpcException>(async () => await leases.LeaseGrantAsync(new() { TTL = 60 })))
            .StatusCode.ShouldBe(StatusCode.InvalidArgument);
        var lease = (await leases.LeaseGrantAsync(new() { TTL = 60 }, _alice)).ID;
        await keys.PutAsync(new() { Key = Key("a"), Lease = lease }, _alice);
        (await KeepAliveAsync(_alice)).ShouldBe(60);

        await keys.PutAsync(new() { Key = Key("b"), Lease = lease }, _root);
        await AssertDeniedAsync(() => KeepAliveAsync(_alice));
        await AssertDeniedAsync(async () => await keys.PutAsync(new() { Key = Key("a"), Lease = lease }, _alice));
        await AssertDeniedAsync(async () => await leases.LeaseTimeToLiveAsync(new() { ID = lease, Keys = true }, _alice));
        await AssertDeniedAsync(async () => await leases.LeaseRevokeAsync(new() { ID = lease }, _alice));
        (await KeepAliveAsync(_root)).ShouldBe(60);
        await leases.LeaseRevokeAsync(new() { ID = lease }, _root);

        async Task<long> KeepAliveAsync(Metadata user)
        {
            using var stream = leases.LeaseKeepAlive(user);
            await stream.RequestStream.WriteAsync(new() { ID = lease });
            (await stream.ResponseStream.MoveNext(default)).ShouldBeTrue();
            return stream.ResponseStream.Current.TTL;
        }
    }

    [Fact]
    public async Task A_client_without_a_user_gets_no_lock_and_no_lease()
    {
        var locks = new LockClient(_channel);
        (await Should.ThrowAsync<RpcException>(async () => await locks.LockAsync(new() { Name = Key("a") }))).Status.Detail
            .ShouldBe("etcdserver: user name is empty");
        (await new Lease.LeaseClient(_channel).LeaseLeasesAsync(new(), _root)).Leases.ShouldBeEmpty();
        (await locks.LockAsync(new() { Name = Key("a") }, _root)).Key.ToStringUtf8().ShouldStartWith("a/");
    }

    private static ByteString Key(string key) => ByteString.CopyFromUtf8(key);

    private static async Task AssertDeniedAsync(Func<Task> call) =>
        (await Should.ThrowAsync<RpcException>(call)).Status.Detail.ShouldBe("etcdserver: permission denied");

    /// <summary>Returns why a new watch was cancelled, or an empty string.</summary>
    private async Task<string> WatchAsync(string key, string end, Metadata user)
    {
        using var stream = new Watch.WatchClient(_channel).Watch(user);
        await stream.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = Key(key), RangeEnd = Key(end) } });
        (await stream.ResponseStream.MoveNext(default)).ShouldBeTrue();
        stream.ResponseStream.Current.Canceled.ShouldBe(stream.ResponseStream.Current.CancelReason.Length > 0);
        return stream.ResponseStream.Current.CancelReason;
    }
}
