using System.IO.Pipelines;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Tests.Endpoints;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;

namespace ActorQuorum.Server.Tests.Grpc;

public sealed class ResetCallTests
{
    /// <summary>Kestrel can fail the read of a reset stream before it cancels the call. The middleware fails only the read.</summary>
    [Theory]
    [InlineData(ServerFixture.Watch)]
    [InlineData(ServerFixture.Put)]
    public async Task A_client_that_resets_its_stream_causes_no_internal_error(string method)
    {
        await using var program = await WebProgram.StartAsync(app => app.Use(next => context =>
        {
            var body = new Pipe();
            body.Writer.Complete(new IOException("The client reset the request stream."));
            context.Request.Body = body.Reader.AsStream();
            return next(context);
        }));

        (await program.Grpc.CallAsync(method, new WatchRequest())).Code.ShouldBe((int)StatusCode.Cancelled);
    }

    [Fact]
    public async Task A_reset_after_the_message_is_not_taken_for_a_malformed_message()
    {
        await using var program = await WebProgram.StartAsync(app => app.Use(next => async context =>
        {
            var body = new Pipe();
            await body.Writer.WriteAsync(new byte[5]);
            context.Features.Set<IRequestBodyPipeFeature>(new BodyPipe(body.Reader));
            var call = next(context);
            await body.Writer.CompleteAsync(new IOException("The client reset the request stream."));
            await call;
        }));

        (await program.Grpc.CallAsync(ServerFixture.Status, new StatusRequest())).Code.ShouldBe((int)StatusCode.Cancelled);
    }

    private sealed record BodyPipe(PipeReader Reader) : IRequestBodyPipeFeature;
}
