using System.Net;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Grpc;

[Trait("Row", "RN-8")]
public sealed class FramingTests
{
    private static readonly PutRequest s_put = new() { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFromUtf8("v") };

    [Fact]
    public async Task A_frame_that_announces_four_gibibytes_allocates_no_memory()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var reply = await fixture.Client.SendAsync(ServerFixture.Put, WireClient.Frame([1, 2, 3], claimedLength: uint.MaxValue));
        (reply.Code, reply.Message).ShouldBe((8, "grpc: received message larger than max (4294967295 vs. 2097152)"));
        fixture.Server.Budget.ReservedBytes.ShouldBe(0);
    }

    [Fact]
    public async Task A_message_over_the_limit_is_refused_and_one_at_the_limit_is_read()
    {
        await using var fixture = await ServerFixture.OpenAsync(new LimitOptions { RequestSizeBytes = 1000 });
        const int Limit = 1000 + (512 << 10);
        var over = await fixture.Client.SendAsync(ServerFixture.Put, WireClient.Frame(new byte[Limit + 1]));
        (over.Code, over.Message).ShouldBe((8, $"grpc: received message larger than max ({Limit + 1} vs. {Limit})"));

        var put = new PutRequest { Key = s_put.Key, Value = ByteString.CopyFrom(new byte[Limit - 20]) };
        var atLimit = await fixture.Client.CallAsync(ServerFixture.Put, put);
        (atLimit.Code, atLimit.Message).ShouldBe((3, "etcdserver: request is too large"));
        fixture.Node.Requests.ShouldBe(0);
    }

    [Theory]
    [InlineData(ServerFixture.LeaseKeepAlive, 1u << 10)]
    [InlineData(ServerFixture.Watch, 64u << 10)]
    public async Task Stream_messages_have_a_lower_size_limit(string path, uint limit)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Client.SendAsync(path, WireClient.Frame([], claimedLength: limit + 1))).Code.ShouldBe(8);
        (await fixture.Client.SendAsync(path, WireClient.Frame([], claimedLength: limit))).Message.ShouldBe("Incomplete message.");
    }

    [Fact]
    public async Task The_largest_value_can_be_written_and_read()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var value = new byte[new LimitOptions().RequestSizeBytes - 100];
        new Random(1).NextBytes(value);
        var put = new PutRequest { Key = s_put.Key, Value = ByteString.CopyFrom(value) };
        (await fixture.Client.CallAsync(ServerFixture.Put, put)).Read(PutResponse.Parser).Header.Revision.ShouldBe(2);
        var range = await fixture.Client.CallAsync(ServerFixture.Range, new RangeRequest { Key = s_put.Key });
        range.Read(RangeResponse.Parser).Kvs.Single().Value.ShouldBe(put.Value);
    }

    [Theory]
    [InlineData(1, 12, "grpc: this compression is not supported; use gzip or none")]
    [InlineData(77, 13, "grpc: received unexpected payload format 77")]
    public async Task Compressed_and_unknown_frames_are_refused(byte flag, int code, string message)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var reply = await fixture.Client.SendAsync(ServerFixture.Put, WireClient.Frame(s_put.ToByteArray(), flag));
        (reply.Code, reply.Message).ShouldBe((code, message));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(8)]
    public async Task A_truncated_message_is_an_error_and_changes_nothing(int length)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var reply = await fixture.Client.SendAsync(ServerFixture.Put, WireClient.Frame(s_put)[..length]);
        (reply.Code, reply.Message).ShouldBe((13, "Incomplete message."));
        (fixture.Node.Requests, fixture.Server.Budget.ReservedBytes).ShouldBe((0, 0));
    }

    [Fact]
    public async Task A_second_message_in_a_unary_call_is_an_error()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var reply = await fixture.Client.SendAsync(ServerFixture.Put, [.. WireClient.Frame(s_put), .. WireClient.Frame(s_put)]);
        (reply.Code, reply.Message).ShouldBe((13, "Additional data after the message received."));
        fixture.Node.Requests.ShouldBe(0);
    }

    [Theory]
    [InlineData(ServerFixture.Put)]
    [InlineData(ServerFixture.Range)]
    [InlineData(ServerFixture.DeleteRange)]
    [InlineData(ServerFixture.Txn)]
    [InlineData(ServerFixture.MemberList)]
    [InlineData(ServerFixture.Status)]
    [InlineData(ServerFixture.LeaseKeepAlive)]
    [InlineData(ServerFixture.Watch)]
    public async Task An_invalid_message_is_an_error(string path)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var reply = await fixture.Client.SendAsync(path, WireClient.Frame([0x0A, 0xFF, 0xFF, 0x01]));
        (reply.Code, reply.Message).ShouldBe((13, "grpc: error unmarshalling request: the bytes are not a valid message of this kind"));
        fixture.Node.Requests.ShouldBe(0);
    }

    [Theory]
    [InlineData("application/json", HttpStatusCode.UnsupportedMediaType)]
    [InlineData("application/grpcx", HttpStatusCode.UnsupportedMediaType)]
    [InlineData("application/grpc+proto", HttpStatusCode.OK)]
    [InlineData("application/grpc; charset=utf-8", HttpStatusCode.OK)]
    public async Task The_content_type_must_be_gRPC(string contentType, HttpStatusCode expected)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Client.SendAsync(ServerFixture.Put, WireClient.Frame(s_put), contentType)).Http.ShouldBe(expected);
    }

    [Fact]
    public async Task Methods_other_than_POST_are_refused()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Client.SendAsync(HttpMethod.Get, ServerFixture.Put, null)).Http.ShouldBe(HttpStatusCode.NotFound);
    }

    [Theory]
    [InlineData("/etcdserverpb.KV/RangeStream", "Method is unimplemented.")]
    [InlineData("/nobody.Knows/This", "Service is unimplemented.")]
    public async Task An_unknown_method_is_unimplemented(string path, string message)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var reply = await fixture.Client.SendAsync(path, WireClient.Frame([]));
        (reply.Http, reply.Code, reply.Message).ShouldBe((HttpStatusCode.OK, 12, message));
    }
}
