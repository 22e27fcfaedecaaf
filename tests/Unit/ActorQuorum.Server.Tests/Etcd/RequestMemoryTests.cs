using System.Buffers;
using System.Text;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Grpc;
using ActorQuorum.Server.Watches;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Etcd;

/// <summary>Parsing and checking a request takes little memory, or memory that is reserved first.</summary>
public sealed class RequestMemoryTests
{
    private const int Fields = 10_000;

    [Fact]
    public async Task The_search_for_conflicts_is_refused_without_memory()
    {
        var put = new RequestOp { RequestPut = new() { Key = ByteString.CopyFrom(1) } };
        var txn = Repeat(Repeat(Repeat(put)));
        await using var fixture = await ServerFixture.OpenAsync(new() { ClientMemoryBytes = 2 * txn.CalculateSize() });

        var reply = await fixture.Client.CallAsync(ServerFixture.Txn, txn.RequestTxn);

        reply.Message.ShouldBe("etcdserver: too many requests");
        fixture.Node.Requests.ShouldBe(0);

        static RequestOp Repeat(RequestOp operation) => new() { RequestTxn = new() { Success = { Enumerable.Repeat(operation, 40) } } };
    }

    [Fact]
    public async Task A_long_list_is_refused_before_it_is_parsed()
    {
        await using var fixture = await ServerFixture.OpenAsync();

        var reply = await fixture.Client.CallAsync(
            "/etcdserverpb.Cluster/MemberAdd", new MemberAddRequest { PeerURLs = { Enumerable.Repeat("a", Fields) } });

        reply.Code.ShouldBe((int)StatusCode.InvalidArgument);
        reply.Message.ShouldBe("actorquorum: the request has more than 1024 fields");
    }

    [Fact]
    public void Unknown_fields_are_not_kept()
    {
        var known = new AlarmRequest { MemberID = 7 };
        var marshaller = Marshallers.Create(request => request.ToByteArray(), AlarmRequest.Parser.ParseFrom);

        var parsed = new RequestParser<AlarmRequest>(marshaller).Parse(new Payload(AddUnknownFields(known)));

        parsed.ToByteArray().ShouldBe(known.ToByteArray());
    }

    [Fact]
    public void Unknown_fields_of_a_watch_are_not_kept()
    {
        var known = new WatchCreateRequest { WatchId = 7 };
        var request = new WatchRequest { CreateRequest = WatchCreateRequest.Parser.ParseFrom(AddUnknownFields(known)) };

        WatchBinding.Parse(request.ToByteArray()).CreateRequest.ToByteArray().ShouldBe(known.ToByteArray());
    }

    [Theory]
    [InlineData('[', ']')]
    [InlineData('1', '1')]
    public void The_JSON_parser_needs_a_reservation(char first, char last)
    {
        var json = Encoding.UTF8.GetBytes($$"""{"x":{{new string(first, 50_000)}}{{new string(last, 50_000)}}}""");
        var budget = new MemoryBudget(6 * json.Length);

        var refusal = Should.Throw<RpcException>(() => GatewayJson.Read(json, RangeRequest.Descriptor, budget));

        refusal.Status.Detail.ShouldStartWith("actorquorum: the request needs 800");
        budget.ReservedBytes.ShouldBe(0);
    }

    private static byte[] AddUnknownFields(IMessage message)
    {
        using var bytes = new MemoryStream();
        using var output = new CodedOutputStream(bytes);
        message.WriteTo(output);
        for (var i = 0; i < Fields; i++)
        {
            output.WriteTag(100 + i, WireFormat.WireType.Varint);
            output.WriteInt32(1);
        }

        output.Flush();
        return bytes.ToArray();
    }

    private sealed class Payload(byte[] bytes) : DeserializationContext
    {
        public override int PayloadLength => bytes.Length;

        public override byte[] PayloadAsNewBuffer() => bytes;

        public override ReadOnlySequence<byte> PayloadAsReadOnlySequence() => new(bytes);
    }
}
