using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Etcd;

[Trait("Row", "RN-2")]
public sealed class KeyValueServiceTests
{
    private static readonly ByteString s_key = ByteString.CopyFromUtf8("k");

    [Fact]
    public async Task A_key_is_put_read_and_deleted()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var put = new PutRequest { Key = s_key, Value = ByteString.CopyFromUtf8("v1") };
        var header = (await fixture.Client.CallAsync(ServerFixture.Put, put)).Read(PutResponse.Parser).Header;
        header.ShouldBe(new ResponseHeader { ClusterId = 0xFEDC_BA98_7654_3210, MemberId = 0xA1, Revision = 2, RaftTerm = 7 });

        put = new PutRequest { Key = s_key, Value = ByteString.CopyFromUtf8("v2"), PrevKv = true };
        (await fixture.Client.CallAsync(ServerFixture.Put, put)).Read(PutResponse.Parser).PrevKv.Value.ToStringUtf8().ShouldBe("v1");

        var range = (await fixture.Client.CallAsync(ServerFixture.Range, new RangeRequest { Key = s_key })).Read(RangeResponse.Parser);
        range.Header.Revision.ShouldBe(3);
        range.Kvs.Single().ShouldBe(
            new KeyValue { Key = s_key, Value = put.Value, CreateRevision = 2, ModRevision = 3, Version = 2 });

        var delete = new DeleteRangeRequest { Key = s_key, PrevKv = true };
        var deleted = (await fixture.Client.CallAsync(ServerFixture.DeleteRange, delete)).Read(DeleteRangeResponse.Parser);
        (deleted.Deleted, deleted.PrevKvs.Single().Value, deleted.Header.Revision).ShouldBe((1, put.Value, 4));
    }

    [Theory]
    [InlineData(false, Consistency.Linearizable)]
    [InlineData(true, Consistency.Serializable)]
    public async Task A_range_request_is_linearizable_by_default(bool serializable, Consistency expected)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Client.CallAsync(ServerFixture.Range, new RangeRequest { Key = s_key, Serializable = serializable }))
            .Code.ShouldBe(0);
        fixture.Node.LastConsistency.ShouldBe(expected);
    }

    [Theory]
    [InlineData(ServerFixture.Put)]
    [InlineData(ServerFixture.Range)]
    [InlineData(ServerFixture.DeleteRange)]
    public async Task A_request_without_a_key_never_reaches_the_node(string path)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var reply = await fixture.Client.SendAsync(path, WireClient.Frame([]));
        (reply.Code, reply.Message, fixture.Node.Requests).ShouldBe((3, "etcdserver: key is not provided", 0));
    }

    [Fact]
    public async Task A_put_with_a_missing_lease_is_refused()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var reply = await fixture.Client.CallAsync(ServerFixture.Put, new PutRequest { Key = s_key, Lease = 5 });
        (reply.Code, reply.Message).ShouldBe((5, "etcdserver: requested lease not found"));
    }

    [Fact]
    public async Task Compacted_and_future_revisions_are_out_of_range()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        foreach (var value in new[] { "1", "2", "3" })
        {
            (await fixture.Client.CallAsync(ServerFixture.Put, new PutRequest { Key = s_key, Value = ByteString.CopyFromUtf8(value) }))
                .Code.ShouldBe(0);
        }

        var compacted = (await fixture.Client.CallAsync(ServerFixture.Compact, new CompactionRequest { Revision = 3, Physical = true }))
            .Read(CompactionResponse.Parser);
        compacted.Header.ShouldBe(new ResponseHeader { ClusterId = 0xFEDC_BA98_7654_3210, MemberId = 0xA1, Revision = 4, RaftTerm = 7 });

        const string Compacted = "etcdserver: mvcc: required revision has been compacted";
        const string Future = "etcdserver: mvcc: required revision is a future revision";
        (await OutcomeAsync(ServerFixture.Compact, new CompactionRequest { Revision = 3 })).ShouldBe((11, Compacted));
        (await OutcomeAsync(ServerFixture.Compact, new CompactionRequest { Revision = 5 })).ShouldBe((11, Future));
        (await OutcomeAsync(ServerFixture.Range, new RangeRequest { Key = s_key, Revision = 2 })).ShouldBe((11, Compacted));
        (await OutcomeAsync(ServerFixture.Range, new RangeRequest { Key = s_key, Revision = 5 })).ShouldBe((11, Future));
        var old = (await fixture.Client.CallAsync(ServerFixture.Range, new RangeRequest { Key = s_key, Revision = 3 }))
            .Read(RangeResponse.Parser);
        (old.Kvs.Single().Value.ToStringUtf8(), old.Header.Revision).ShouldBe(("2", 4), "the header has the current revision");

        async Task<(int?, string?)> OutcomeAsync(string path, IMessage request)
        {
            var reply = await fixture.Client.CallAsync(path, request);
            return (reply.Code, reply.Message);
        }
    }

    [Fact]
    public async Task An_invalid_request_is_refused_before_it_reaches_the_node()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await ShouldBeRefusedAsync(
            ServerFixture.Put, new PutRequest { Key = s_key, Value = s_key, IgnoreValue = true }, "etcdserver: value is provided");
        await ShouldBeRefusedAsync(
            ServerFixture.Put, new PutRequest { Key = s_key, Lease = 5, IgnoreLease = true }, "etcdserver: lease is provided");
        await ShouldBeRefusedAsync(
            ServerFixture.Range, new RangeRequest { Key = s_key, SortTarget = (RangeRequest.Types.SortTarget)5 },
            "etcdserver: invalid sort option");
        await ShouldBeRefusedAsync(
            ServerFixture.Put, new PutRequest { Key = s_key, Value = ByteString.CopyFrom(new byte[3 << 19]) },
            "etcdserver: request is too large");
        fixture.Node.Requests.ShouldBe(0);

        async Task ShouldBeRefusedAsync(string path, IMessage request, string error)
        {
            var reply = await fixture.Client.CallAsync(path, request);
            (reply.Code, reply.Message).ShouldBe((3, error));
        }
    }

    [Fact]
    public async Task A_large_answer_arrives_completely()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        for (var i = 0; i < 20; i++)
        {
            var put = new PutRequest { Key = ByteString.CopyFrom((byte)i), Value = ByteString.CopyFrom(new byte[200_000 + i]) };
            (await fixture.Client.CallAsync(ServerFixture.Put, put)).Code.ShouldBe(0);
        }

        var all = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        var range = (await fixture.Client.CallAsync(ServerFixture.Range, all)).Read(RangeResponse.Parser);
        range.Kvs.Select(kv => kv.Value.Length).ShouldBe(Enumerable.Range(200_000, 20));
    }

    [Fact]
    public async Task Calls_on_one_connection_run_at_the_same_time()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var calls = Enumerable.Range(0, 500).Select(i =>
            fixture.Client.CallAsync(ServerFixture.Put, new PutRequest { Key = ByteString.CopyFromUtf8($"key{i}"), Value = s_key }));
        var replies = await Task.WhenAll(calls);
        replies.Select(reply => reply.Read(PutResponse.Parser).Header.Revision).Order()
            .ShouldBe(Enumerable.Range(2, 500).Select(revision => (long)revision));
        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes == 0, "the memory of all requests is returned");
    }
}
