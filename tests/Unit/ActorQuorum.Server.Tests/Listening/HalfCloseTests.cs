using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Listening;

public sealed class HalfCloseTests
{
    [Fact]
    public async Task A_half_closed_connection_with_an_open_watch_is_not_reset()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = await StalledClient.ConnectAsync(fixture.Server.Address);
        var watch = new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } };
        await client.CallAsync(ServerFixture.Watch, WireClient.Frame(watch));
        await client.OpenWindowAsync(stream: 1, sizeBytes: 1000);
        await Eventually.ShouldBeAsync(() => client.Received > 0, "the watch is created");

        client.HalfClose();

        await client.Closed.InTime();
        client.IsConnectionReset.ShouldBeFalse();
        await Eventually.ShouldBeAsync(() => fixture.Node.Watches.Count == 0 && fixture.Server.Connections == 0, "the watch is closed");
    }
}
