using System.IO.Pipelines;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Tests.Endpoints;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Watches;

public sealed class CancelledWatchTests
{
    /// <summary>Kestrel can fail the read of a reset stream before it cancels the call. The middleware fails only the read.</summary>
    [Fact]
    public async Task A_client_that_resets_its_stream_causes_no_internal_error()
    {
        await using var program = await WebProgram.StartAsync(app => app.Use(next => context =>
        {
            var body = new Pipe();
            body.Writer.Complete(new IOException("The client reset the request stream."));
            context.Request.Body = body.Reader.AsStream();
            return next(context);
        }));

        (await program.Grpc.CallAsync(ServerRig.Watch, new WatchRequest())).Code.ShouldBe((int)StatusCode.Cancelled);
    }
}
