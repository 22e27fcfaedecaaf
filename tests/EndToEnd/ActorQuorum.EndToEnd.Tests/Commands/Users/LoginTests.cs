using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Time.Testing;

namespace ActorQuorum.EndToEnd.Tests.Commands.Users;

public sealed class LoginTests
{
    /// <summary>
    /// A node that sees a token for the first time measures its age from the login, so even a token in constant use must be renewed.
    /// </summary>
    [Fact]
    public async Task A_token_is_replaced_after_four_minutes_although_it_is_in_use()
    {
        var time = new FakeTimeProvider();
        var login = new Login("alice", "apple", time);
        var node = new Node();
        var tokens = new List<string?>();
        for (var minute = 0; minute < 6; minute++)
        {
            tokens.Add(await login.GetTokenAsync(node, isForeignNode: _ => Task.FromResult(false), CancellationToken.None));
            time.Advance(TimeSpan.FromMinutes(1));
        }

        tokens.ShouldBe(["1", "1", "1", "1", "2", "2"]);
    }

    [Fact]
    public async Task Calls_and_watches_log_in_again_after_a_rejection_but_a_wrong_password_fails()
    {
        await using var cluster = new RealCluster(1);
        await cluster.StartAsync();
        using EtcdClient writer = Connect(cluster, "secret"), watcher = Connect(cluster, "secret"), wrong = Connect(cluster, "wrong");
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("a") };
        await writer.PutAsync(put);
        await watcher.PutAsync(put);
        await EnableAuthAsync(writer);

        await writer.PutAsync(put);
        var first = await watcher.WatchAsync(new() { Key = put.Key, StartRevision = 1 }, TimeSpan.FromMinutes(1), default).FirstAsync();
        first.Events[0].Kv.Key.ShouldBe(put.Key);

        await using var refused = wrong.WatchAsync(new() { Key = put.Key }, TimeSpan.FromMinutes(1), default).GetAsyncEnumerator();
        var error = await Should.ThrowAsync<QuorumException>(() => refused.MoveNextAsync().AsTask());
        error.Error.ShouldBe(QuorumError.Refused);
        error.Message.ShouldContain("authentication failed");
    }

    private static EtcdClient Connect(RealCluster cluster, string password) =>
        new([cluster.Endpoints], TimeSpan.FromMinutes(1), new Login("root", password, new FakeTimeProvider()));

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
}
