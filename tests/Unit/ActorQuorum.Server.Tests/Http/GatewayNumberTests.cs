using System.Text;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Gateway;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Http;

public sealed class GatewayNumberTests
{
    [Theory]
    [InlineData((1L << 53) + 1)]
    [InlineData(-8252548846189954179)]
    [InlineData(long.MaxValue)]
    public void A_long_number_keeps_all_digits(long number)
    {
        var json = FormattableString.Invariant(
            $$"""{"compare":[{"modRevision": {{number}} }], "success":[{"request_put":{"key":"YQ","lease":{{number}} } }]}""");

        var txn = Read<TxnRequest>(json);

        txn.Compare[0].ModRevision.ShouldBe(number);
        txn.Success[0].RequestPut.ShouldBe(new() { Key = ByteString.CopyFromUtf8("a"), Lease = number });
    }

    [Fact]
    public void The_id_of_a_member_keeps_all_digits() =>
        Read<MemberRemoveRequest>("""{"ID":18446744073709551613}""").ID.ShouldBe(ulong.MaxValue - 2);

    [Theory]
    [InlineData("""{"lease":9223372036854775808}""")]
    [InlineData("""{"key":1234567890123456}""")]
    public void A_number_that_does_not_fit_its_field_is_refused(string json) =>
        Should.Throw<RpcException>(() => Read<PutRequest>(json)).StatusCode.ShouldBe(StatusCode.InvalidArgument);

    private static T Read<T>(string json)
        where T : IMessage, new() => (T)GatewayJson.Read(Encoding.UTF8.GetBytes(json), new T().Descriptor, MemoryBudget.Unlimited);
}
