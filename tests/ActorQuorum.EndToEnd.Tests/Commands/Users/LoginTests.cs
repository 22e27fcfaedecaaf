using ActorQuorum.Client.Calls;
using ActorQuorum.KeyValues.Etcd;
using Grpc.Core;

namespace ActorQuorum.EndToEnd.Tests.Commands.Users;

public sealed class LoginTests
{
    /// <summary>
    /// A node that has not seen a token before judges it by the login time, so even a token in constant use must be renewed.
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
