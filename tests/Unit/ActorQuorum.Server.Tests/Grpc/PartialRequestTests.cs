using System.IO.Compression;
using System.Net;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Calls;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Grpc;

/// <summary>A request that is cut short, or past its deadline, never reaches the node.</summary>
public sealed class PartialRequestTests
{
    private static readonly PutRequest s_put = new() { Key = ByteString.CopyFromUtf8("color"), Value = ByteString.CopyFromUtf8("blue") };

    [Theory]
    [InlineData(CompressionLevel.NoCompression)]
    [InlineData(CompressionLevel.Optimal)]
    public async Task A_gzip_stream_is_refused_wherever_it_is_cut(CompressionLevel level)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var packed = Pack(s_put.ToByteArray(), level);

        for (var length = 1; length < packed.Length; length++)
            (await SendAsync(fixture, Packed(packed[..length]), "grpc-encoding", "gzip")).ShouldBe("13", $"{length} bytes");
        fixture.Node.Requests.ShouldBe(0);

        (await SendAsync(fixture, Packed(packed), "grpc-encoding", "gzip")).ShouldBe("0");
    }

    [Fact]
    public async Task A_gzip_request_reserves_only_what_it_unpacks_to()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var value = new byte[4000];
        new Random(1).NextBytes(value);
        var put = new PutRequest { Key = s_put.Key, Value = ByteString.CopyFrom(value) };
        var budget = fixture.Server.Budget;
        budget.TryReserveRequest(budget.MaxRequestBytes - 100_000).ShouldBeTrue();

        (await SendAsync(fixture, Packed(Pack(put.ToByteArray(), CompressionLevel.Optimal)), "grpc-encoding", "gzip")).ShouldBe("0");
    }

    [Fact]
    public async Task The_deadline_includes_the_time_in_which_the_body_arrives()
    {
        var time = new ManualTime();
        await using var fixture = await ServerFixture.OpenAsync(time: time);
        var content = new LateContent(WireClient.Frame(s_put), async () =>
        {
            await Eventually.ShouldBeAsync(() => time.Waiting.Contains(SlowClientGuard.Timeout), "the server waits for the last byte");
            time.Advance(TimeSpan.FromSeconds(9));
        });

        (await SendAsync(fixture, content, "grpc-timeout", "8S")).ShouldBe("4");

        fixture.Node.Requests.ShouldBe(0);
    }

    [Theory]
    [InlineData("1n")]
    [InlineData("100n")]
    public async Task A_deadline_that_has_passed_at_the_start_is_enough(string timeout)
    {
        await using var fixture = await ServerFixture.OpenAsync();

        (await SendAsync(fixture, new ByteArrayContent(WireClient.Frame(s_put)), "grpc-timeout", timeout)).ShouldBe("4");

        fixture.Node.Requests.ShouldBe(0);
    }

    private static ByteArrayContent Packed(byte[] message) => new(WireClient.Frame(message, flag: 1));

    private static byte[] Pack(byte[] message, CompressionLevel level)
    {
        var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, level)) gzip.Write(message);
        return packed.ToArray();
    }

    /// <summary>Returns the status code.</summary>
    private static async Task<string> SendAsync(ServerFixture fixture, HttpContent body, string header, string value)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        (http.DefaultRequestVersion, http.DefaultVersionPolicy) = (new(2, 0), HttpVersionPolicy.RequestVersionExact);
        http.DefaultRequestHeaders.Add(header, value);
        body.Headers.ContentType = new("application/grpc");
        var reply = await http.PostAsync($"http://{fixture.Server.Address}{ServerFixture.Put}", body);
        return (reply.Headers.Contains("grpc-status") ? reply.Headers : reply.TrailingHeaders).GetValues("grpc-status").Single();
    }

    private sealed class LateContent(byte[] frame, Func<Task> beforeLastByte) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            await stream.WriteAsync(frame.AsMemory(..^1));
            await stream.FlushAsync();
            await beforeLastByte();
            await stream.WriteAsync(frame.AsMemory(^1..));
        }

        protected override bool TryComputeLength(out long length)
        {
            length = frame.Length;
            return true;
        }
    }
}
