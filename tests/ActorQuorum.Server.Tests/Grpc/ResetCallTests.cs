using System.IO.Pipelines;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Tests.Endpoints;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Grpc;

public sealed class ResetCallTests
{
    /// <summary>Kestrel can fail the read of a reset stream before it cancels the call. The middleware fails only the read.</summary>
    [Theory]
    [InlineData(ServerRig.Watch)]
    [InlineData(ServerRig.Put)]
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
}
