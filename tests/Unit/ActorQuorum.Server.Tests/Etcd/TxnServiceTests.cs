using ActorQuorum.Etcd;
using Google.Protobuf;
using static ActorQuorum.Etcd.Compare.Types;

namespace ActorQuorum.Server.Tests.Etcd;

[Trait("Row", "RN-2")]
public sealed class TxnServiceTests
{
    private static readonly ByteString s_key = ByteString.CopyFromUtf8("k");

    private static readonly RequestOp s_put = new() { RequestPut = new PutRequest { Key = s_key, Value = s_key } };

    private static readonly RequestOp s_get = new() { RequestRange = new RangeRequest { Key = s_key } };

    private static readonly RequestOp s_stale = new() { RequestRange = new RangeRequest { Key = s_key, Serializable = true } };

    [Fact]
    public async Task Compare_and_set_succeeds_once()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var txn = new TxnRequest
        {
            Compare = { new Compare { Key = s_key, Target = CompareTarget.Create, Result = CompareResult.Equal, CreateRevision = 0 } },
            Success = { s_put },
            Failure = { s_get },
        };
        var first = (await fixture.Client.CallAsync(ServerFixture.Txn, txn)).Read(TxnResponse.Parser);
        first.Header.ShouldBe(new ResponseHeader { ClusterId = 0xFEDC_BA98_7654_3210, MemberId = 0xA1, Revision = 2, RaftTerm = 7 });
        (first.Succeeded, first.Responses.Single().ResponsePut.Header.Revision).ShouldBe((true, 2));

        var second = (await fixture.Client.CallAsync(ServerFixture.Txn, txn)).Read(TxnResponse.Parser);
        (second.Succeeded, second.Header.Revision).ShouldBe((false, 2));
        second.Responses.Single().ResponseRange.Kvs.Single().Value.ShouldBe(s_key);
    }

    [Fact]
    public async Task A_transaction_that_can_write_is_a_command()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        foreach (var txn in new[] { new TxnRequest { Success = { s_get }, Failure = { s_put } }, Nested(s_put) })
        {
            (await fixture.Client.CallAsync(ServerFixture.Txn, txn)).Code.ShouldBe(0);
        }

        fixture.Node.LastConsistency.ShouldBeNull("no query was made");
    }

    [Fact]
    public async Task A_transaction_that_only_reads_is_a_linearizable_query_by_default()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await GetConsistencyAsync(new TxnRequest())).ShouldBe(Consistency.Linearizable);
        (await GetConsistencyAsync(new TxnRequest { Success = { s_get } })).ShouldBe(Consistency.Linearizable);
        (await GetConsistencyAsync(new TxnRequest { Success = { s_stale }, Failure = { s_get } })).ShouldBe(Consistency.Linearizable);
        (await GetConsistencyAsync(Nested(s_get))).ShouldBe(Consistency.Linearizable);
        (await GetConsistencyAsync(new TxnRequest { Success = { s_stale }, Failure = { s_stale } })).ShouldBe(Consistency.Serializable);
        (await GetConsistencyAsync(Nested(s_stale))).ShouldBe(Consistency.Serializable);
        (await GetConsistencyAsync(new TxnRequest { Success = { s_get } })).ShouldBe(Consistency.Linearizable);
        fixture.Node.Status.AppliedIndex.ShouldBe(0, "nothing was logged");

        async Task<Consistency?> GetConsistencyAsync(TxnRequest txn)
        {
            (await fixture.Client.CallAsync(ServerFixture.Txn, txn)).Code.ShouldBe(0);
            return fixture.Node.LastConsistency;
        }
    }

    [Fact]
    public async Task An_invalid_transaction_is_refused_before_it_reaches_the_node()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await ShouldBeRefusedAsync(new TxnRequest { Success = { s_put, s_put } }, "etcdserver: duplicate key given in txn request");
        await ShouldBeRefusedAsync(
            new TxnRequest { Success = { Enumerable.Repeat(s_get, 129) } }, "etcdserver: too many operations in txn request");
        await ShouldBeRefusedAsync(new TxnRequest { Success = { new RequestOp() } }, "etcdserver: key not found");
        await ShouldBeRefusedAsync(new TxnRequest { Compare = { new Compare() } }, "etcdserver: key is not provided");
        fixture.Node.Requests.ShouldBe(0);

        async Task ShouldBeRefusedAsync(TxnRequest txn, string error)
        {
            var reply = await fixture.Client.CallAsync(ServerFixture.Txn, txn);
            (reply.Code, reply.Message).ShouldBe((3, error));
        }
    }

    [Fact]
    public async Task A_txn_over_the_size_limit_is_refused()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var large = ByteString.CopyFrom(new byte[1 << 20]);
        var txn = new TxnRequest
        {
            Success = { new RequestOp { RequestPut = new PutRequest { Key = s_key, Value = large } } },
            Failure = { new RequestOp { RequestPut = new PutRequest { Key = s_key, Value = ByteString.CopyFrom(new byte[700_000]) } } },
        };
        var reply = await fixture.Client.CallAsync(ServerFixture.Txn, txn);
        (reply.Code, reply.Message, fixture.Node.Requests).ShouldBe((3, "etcdserver: request is too large", 0));
    }

    private static TxnRequest Nested(RequestOp operation) =>
        new() { Success = { new RequestOp { RequestTxn = new TxnRequest { Failure = { operation } } } } };
}
