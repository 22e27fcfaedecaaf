using System.IO.Pipelines;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Http;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Http;

public sealed class GatewayMemoryTests
{
    [Fact]
    public async Task Stream_requests_can_arrive_byte_by_byte()
    {
        var pipe = new Pipe();
        using var requests =
            new GatewayRequestReader(pipe.Reader, LeaseKeepAliveRequest.Descriptor, limitBytes: 100, MemoryBudget.Unlimited);
        for (var id = 1; id <= 3; id++)
        {
            var next = requests.MoveNext(CancellationToken.None);
            foreach (var letter in System.Text.Encoding.UTF8.GetBytes($$""" {"ID":"{{id}}","x":[{"}":"\""}]} """))
                await pipe.Writer.WriteAsync(new[] { letter });
            (await next.InTime()).ShouldBeTrue();
            ((LeaseKeepAliveRequest)requests.Current).ID.ShouldBe(id);
        }

        await pipe.Writer.CompleteAsync();
        (await requests.MoveNext(CancellationToken.None).InTime()).ShouldBeFalse();
    }

    /// <summary>Kestrel reads the rest of the body after the call, and logs an error if the call's last read has not ended.</summary>
    [Theory]
    [InlineData("{]")]
    [InlineData("""{"ID":[]}""")]
    [InlineData("""{"ID":"1", "x":"above the limit"}""")]
    public async Task A_rejected_stream_request_leaves_the_body_readable(string json)
    {
        var pipe = new Pipe();
        using var requests =
            new GatewayRequestReader(pipe.Reader, LeaseKeepAliveRequest.Descriptor, limitBytes: 20, MemoryBudget.Unlimited);
        await pipe.Writer.WriteAsync(System.Text.Encoding.UTF8.GetBytes(json));

        await Should.ThrowAsync<RpcException>(() => requests.MoveNext(CancellationToken.None));

        await pipe.Writer.CompleteAsync();
        (await pipe.Reader.ReadAsync()).IsCompleted.ShouldBeTrue();
    }

    [Fact]
    public async Task An_incomplete_stream_request_is_charged_to_the_budget_until_it_is_read()
    {
        var (pipe, budget) = (new Pipe(), new MemoryBudget(limitBytes: 100));
        using var requests = new GatewayRequestReader(pipe.Reader, LeaseKeepAliveRequest.Descriptor, limitBytes: 1000, budget);
        var next = requests.MoveNext(CancellationToken.None);
        await pipe.Writer.WriteAsync("""{"ID":"""u8.ToArray());
        await Eventually.ShouldBeAsync(() => budget.ReservedBytes == 6, "the partial request is charged to the budget");
        await pipe.Writer.WriteAsync("""1}"""u8.ToArray());
        (await next.InTime()).ShouldBeTrue();
        budget.ReservedBytes.ShouldBe(0);

        next = requests.MoveNext(CancellationToken.None);
        await pipe.Writer.WriteAsync(new byte[101].Select(_ => (byte)' ').ToArray());
        (await Should.ThrowAsync<RpcException>(() => next.InTime())).Status.Detail.ShouldBe("etcdserver: too many requests");
    }

    [Fact]
    public async Task A_client_that_stops_sending_its_request_times_out()
    {
        var (pipe, budget, time) = (new Pipe(), new MemoryBudget(limitBytes: 10_000_000), new ManualTime());
        using var body = new HttpBody(limitBytes: 1_000_000, budget, time);
        var reading = body.ReadAsync(pipe.Reader, declaredBytes: 1_000_000, CancellationToken.None).AsTask();
        budget.ReservedBytes.ShouldBe(1_000_000);
        time.Advance(TimeSpan.FromSeconds(10));
        (await reading.InTime()).Detail.ShouldBe("actorquorum: the request arrived too slowly: less than 32 KiB in 10 s");
    }

    [Fact]
    public void Large_values_are_parsed_without_copies_of_their_text()
    {
        const int ValueBytes = 500_000;
        var txn = new TxnRequest
        {
            Compare = { new Compare { Value = Create(1) } },
            Success = { new RequestOp { RequestPut = new() { Key = ByteString.CopyFrom(7), Value = Create(2) } } },
        };
        var json = System.Text.Encoding.UTF8.GetBytes(txn.ToString());

        var allocatedBytes = GC.GetAllocatedBytesForCurrentThread();
        var parsed = GatewayJson.Read(json, TxnRequest.Descriptor, MemoryBudget.Unlimited);

        (GC.GetAllocatedBytesForCurrentThread() - allocatedBytes).ShouldBeLessThan(8 * ValueBytes);
        parsed.Equals(txn).ShouldBeTrue();

        static ByteString Create(byte fill) => ByteString.CopyFrom([.. Enumerable.Repeat(fill, ValueBytes)]);
    }

    [Fact]
    public async Task Stream_requests_have_a_lower_size_limit()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var reply = await fixture.Json.PostAsync("/v3/lease/keepalive", $$"""{"x":"{{new string('x', 200_000)}}"}""");
        reply.Status.ShouldBe(429, reply.Body);
        reply.Body.ShouldContain("actorquorum: the JSON exceeds 131072 bytes");
    }
}
