using ActorQuorum.Client.Streamed;
using ActorQuorum.Commands;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class BrokenWriteTests
{
    [Fact]
    public async Task A_stream_that_can_read_but_not_write_ends_its_calls()
    {
        await using var served = await ServedNode.StartAsync();
        using var channel = GrpcChannel.ForAddress($"http://{served.Address}");
        var hour = TimeSpan.FromHours(1);
        var stream = new CallStream(hour);
        var running = stream.RunAsync(channel.Intercept(new BreakWrites()));
        await Eventually.ShouldBeAsync(() => stream.IsReady, "the stream is open");

        var call = stream.TryStart(CommandKind.Range, ByteString.Empty, ByteString.Empty, hour, default)!;

        await running.InTime();
        (await Should.ThrowAsync<RpcException>(call.WaitForEndAsync(default))).StatusCode.ShouldBe(StatusCode.Unavailable);
    }

    private sealed class BreakWrites : Interceptor
    {
        public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
            ClientInterceptorContext<TRequest, TResponse> context, AsyncDuplexStreamingCallContinuation<TRequest, TResponse> continuation)
        {
            var call = continuation(context);
            return new(
                new BrokenWriter<TRequest>(), call.ResponseStream, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers,
                call.Dispose);
        }
    }

    private sealed class BrokenWriter<T> : IClientStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message) => throw new IOException("The request was aborted.");

        public Task CompleteAsync() => Task.CompletedTask;
    }
}
