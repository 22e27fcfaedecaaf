using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Streamed;
using ActorQuorum.Client.Transport;
using ActorQuorum.Commands;
using Google.Protobuf;
using static ActorQuorum.Tests.Clients.SessionFixture;
using static ActorQuorum.Tests.Delays;

namespace ActorQuorum.Tests.Clients;

[Trait("Kind", "gate")]
public sealed class StreamedWriteTests
{
    [Fact]
    public void A_write_is_not_repeated_if_the_client_changes_its_cluster_before_the_response() => Run(async () =>
    {
        using var client = new SessionFixture(new(1), addresses: 1);
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);

        // Overlapping calls open the stream.
        await Task.WhenAll(WriteAsync(client), WriteAsync(client));
        await PassAsync(0.3);
        var home = client.Session.Home;
        var epoch = home.Epoch;
        List<string> attempts = [];
        client.Cluster.Script = call =>
        {
            attempts.Add(call.Method);
            home.MoveTo(home.Current!, epoch);
            return Task.FromResult(attempts.Count == 1 ? new FakeClusterState(7).Answer : client.Cluster.Apply(call));
        };

        var write = await Task.WhenAny(WriteAsync(client));

        attempts.ShouldBe([FakeCallStream.Method]);
        write.Exception!.InnerException.ShouldBeOfType<CallFailedException>().MayHaveEffect.ShouldBeTrue();
    });

    private static Task<ByteString> WriteAsync(SessionFixture client) => client.Session.Runner.CallAsync(
        new RawCall(CommandKind.Put, EtcdMethods.Encoded("KV", "Put"), ByteString.CopyFromUtf8("put")),
        CreateRules(RetryMode.Deduplicated),
        cancellationToken: default);
}
