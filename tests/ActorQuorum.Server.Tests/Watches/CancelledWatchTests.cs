using ActorQuorum.Client.Calls;
using ActorQuorum.Tests.ActorSystems;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Watches;

public sealed class CancelledWatchTests
{
    /// <summary>Kestrel fails the read of a reset stream, and cancels the call, in either order. So the test needs many streams.</summary>
    [Fact]
    public async Task A_client_that_resets_its_stream_causes_no_internal_error()
    {
        var log = new RecordingLoggers();
        await using (var server = await ServerRig.StartAsync(new FakeNode(), "127.0.0.1:0", log: log))
        {
            using var endpoint = new Endpoint(server.Address);
            await Parallel.ForAsync(0, 1000, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (_, stop) =>
            {
                using var call = endpoint.Calls.AsyncDuplexStreamingCall(EtcdMethods.Watch, host: null, default);
                await call.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = ByteString.CopyFromUtf8("k") } }, stop);
                (await call.ResponseStream.MoveNext(stop)).ShouldBeTrue();
            });
        }

        log.Lines.ShouldNotContain(line => line.Contains("internal error"));
    }
}
