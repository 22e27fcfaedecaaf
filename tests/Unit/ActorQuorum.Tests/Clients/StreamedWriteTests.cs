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

    [Fact]
    public void Writes_beyond_the_limit_wait_in_order_for_half_of_their_time() => Run(async () =>
    {
        using var client = new SessionFixture(new(1), addresses: 1);
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        client.Cluster.Script = async _ =>
        {
            await PassAsync(3);
            return client.Cluster.Answer;
        };

        var writes = Array.ConvertAll(new int[(2 * CallRunner.MaxRequests) + 1], _ => WriteAsync(client, CommandKind.Txn));

        await Task.WhenAll(writes[..^1]);
        (await Assert.ThrowsAsync<QuorumException>(() => writes[^1])).Error.ShouldBe(QuorumError.Overloaded);
    });

    private static Task<ByteString> WriteAsync(SessionFixture client, CommandKind kind = CommandKind.Put) =>
        client.Session.Runner.CallAsync(
            new RawCall(kind, EtcdMethods.Encoded("KV", $"{kind}"), ByteString.CopyFromUtf8("put")),
            CreateRules(RetryMode.Deduplicated),
            cancellationToken: default);
}
