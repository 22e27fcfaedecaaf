using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.EndToEnd.Tests.Commands.Users;

public sealed class LoginTests
{
    /// <summary>
    /// A node that sees a token for the first time measures its age from the login, so even a token in constant use must be renewed.
    /// </summary>
    [Fact]
    public async Task A_token_is_replaced_after_four_minutes_although_it_is_in_use()
    {
        var time = new Clock();
        var login = new Login("alice", "apple", time);
        var node = new Node();
        var tokens = new List<string?>();
        for (var minute = 0; minute < 6; minute++)
        {
            tokens.Add(await login.GetTokenAsync(node, CancellationToken.None));
            time.Minutes++;
        }

        tokens.ShouldBe(["1", "1", "1", "1", "2", "2"]);
    }

    [Fact]
    public async Task A_client_logs_in_again_after_a_rejection()
    {
        await using var cluster = new RealCluster(1, RealCluster.SteadyLeader);
        await cluster.StartAsync();
        using var etcd = Connect(cluster, "secret");
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("a") };
        await etcd.PutAsync(put);
        await EnableAuthAsync(etcd);

        await etcd.PutAsync(put);
    }

    [Fact]
    public async Task A_watch_with_a_wrong_password_fails()
    {
        await using var cluster = new RealCluster(1, RealCluster.SteadyLeader);
        await cluster.StartAsync();
        using (var root = Connect(cluster, "secret")) await EnableAuthAsync(root);
        using var etcd = Connect(cluster, "wrong");
        await using var watch = etcd.WatchAsync(new() { Key = ByteString.CopyFromUtf8("a") }, TimeSpan.FromSeconds(10), default)
            .GetAsyncEnumerator();

        var error = await Should.ThrowAsync<CallFailedException>(() => watch.MoveNextAsync().AsTask());
        error.Failure.ShouldBe(CallFailure.Refused);
        error.Message.ShouldContain("authentication failed");
    }

    [Fact]
    public async Task A_watch_with_an_outdated_login_logs_in_again()
    {
        await using var cluster = new RealCluster(1, RealCluster.SteadyLeader);
        await cluster.StartAsync();
        using var etcd = Connect(cluster, "secret");
        var key = ByteString.CopyFromUtf8("a");
        await etcd.PutAsync(new PutRequest { Key = key });
        await EnableAuthAsync(etcd);

        var first = await etcd.WatchAsync(new() { Key = key, StartRevision = 1 }, TimeSpan.FromMinutes(1), default).FirstAsync();
        first.Events.ShouldHaveSingleItem().Kv.Key.ShouldBe(key);
    }

    private static EtcdClient Connect(RealCluster cluster, string password) =>
        new([cluster.Endpoints], TimeSpan.FromMinutes(1), new Login("root", password, new Clock()));

    private static async Task EnableAuthAsync(EtcdClient etcd)
    {
        await etcd.CallAsync((node, call) => node.Auth.UserAddAsync(new() { Name = "root", Password = "secret" }, call), isWrite: true);
        await etcd.CallAsync((node, call) => node.Auth.UserGrantRoleAsync(new() { User = "root", Role = "root" }, call), isWrite: true);
        await etcd.CallAsync((node, call) => node.Auth.AuthEnableAsync(new(), call), isWrite: true);
    }

    private sealed class Node : CallInvoker
    {
        private int _logins;

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
            new(
                Task.FromResult((TResponse)(object)new AuthenticateResponse { Token = $"{++_logins}" }), Task.FromResult(new Metadata()),
                () => Status.DefaultSuccess, () => [], () => { });

        public override TResponse BlockingUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

        public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

        public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

        public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();
    }

    private sealed class Clock : TimeProvider
    {
        public long Minutes { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Minutes * TimeSpan.TicksPerMinute;
    }
}
