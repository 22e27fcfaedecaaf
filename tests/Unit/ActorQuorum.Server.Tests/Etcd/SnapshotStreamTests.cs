using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using System.Threading.Channels;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Etcd;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Etcd;

/// <summary>Tests Maintenance/Snapshot. A client that stops reading must not keep the snapshot on disk.</summary>
[Trait("Row", "RP-8")]
public sealed class SnapshotStreamTests
{
    private const string Snapshot = "/etcdserverpb.Maintenance/Snapshot";
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);
    private readonly ManualTime _time = new();

    [Fact]
    public async Task A_snapshot_arrives_completely_and_is_released()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var reply = await fixture.Client.CallAsync(Snapshot, new SnapshotRequest());
        reply.Code.ShouldBe(0, reply.Message);
        var bytes = new MemoryStream();
        var left = ulong.MaxValue;
        foreach (var piece in ParseChunks(reply.Body))
        {
            piece.Blob.WriteTo(bytes);
            (left = piece.RemainingBytes).ShouldBe((ulong)(fixture.Node.Snapshots.Bytes.Length - bytes.Length));
        }

        left.ShouldBe(0UL);
        bytes.ToArray().AsSpan().SequenceEqual(fixture.Node.Snapshots.Bytes).ShouldBeTrue();
        await WaitForReleaseAsync(fixture);
    }

    [Fact]
    public async Task A_client_that_reads_nothing_is_disconnected_and_its_snapshot_is_released()
    {
        await using var fixture = await ServerFixture.OpenAsync(time: _time);
        using var client = new HttpClient();
        using var response = await BeginAsync(client, fixture);
        fixture.Node.Snapshots.OpenExports.Count.ShouldBe(1, "five megabytes do not fit into the buffers of the connection");
        await Eventually.ShouldBeAsync(
            () =>
            {
                // The buffers may still accept data, which restarts the timeout.
                _time.Advance(s_timeout);
                return fixture.Node.Snapshots.OpenExports.Count == 0;
            },
            "its snapshot is released");
        await Should.ThrowAsync<HttpRequestException>(() => response.Content.ReadAsByteArrayAsync());
    }

    [Fact]
    public async Task The_snapshot_of_a_disconnected_client_is_released()
    {
        await using var fixture = await ServerFixture.OpenAsync(time: _time);
        using var client = new HttpClient();
        var response = await BeginAsync(client, fixture);
        response.Dispose();
        await WaitForReleaseAsync(fixture);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_transfer_ends_with_an_error_when_the_node_needs_the_disk_space()
    {
        await using var fixture = await ServerFixture.OpenAsync(time: _time);
        using var client = new HttpClient();
        using var response = await BeginAsync(client, fixture);
        fixture.Node.Snapshots.OpenExports[0].Abort("the disk of n1 has no room");
        await WaitForReleaseAsync(fixture);
        var bytes = await response.Content.ReadAsByteArrayAsync();
        bytes.Length.ShouldBeLessThan(fixture.Node.Snapshots.Bytes.Length);
        response.TrailingHeaders.GetValues("grpc-status").ShouldBe(["8"]);
        response.TrailingHeaders.GetValues("grpc-message").ShouldBe(["etcdserver: mvcc: database space exceeded"]);
    }

    [Fact]
    public async Task Too_many_callers_get_the_same_error_as_in_etcd()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Failure = new QuorumException(QuorumError.Overloaded, "16 callers wait");
        var reply = await fixture.Client.CallAsync(Snapshot, new SnapshotRequest());
        (reply.Code, reply.Message).ShouldBe((8, "etcdserver: too many requests"));
    }

    [Fact]
    public async Task A_client_can_cancel_while_the_snapshot_is_being_written()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.BlocksRequests = true;
        using var cancellation = new CancellationTokenSource();
        var call = fixture.Client.CallAsync(Snapshot, new SnapshotRequest(), cancellation.Token);
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting == 1, "the call waits");
        await cancellation.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => call);
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting == 0, "the export is cancelled");
    }

    [Fact]
    public async Task A_slow_client_gets_the_whole_snapshot()
    {
        var snapshots = new FakeSnapshots { Bytes = new byte[640 << 10] };
        var client = new SlowClient();
        var sending = SendAsync(snapshots, client);
        for (var taken = 0L; taken < snapshots.Bytes.Length;)
        {
            // The sender restarts its timeout on another thread, before it offers the next chunk.
            await client.WaitForChunkAsync();
            _time.Advance(s_timeout - TimeSpan.FromSeconds(1));
            sending.IsCompleted.ShouldBeFalse();
            taken += (await client.TakeAsync()).Blob.Length;
        }

        await sending.InTime();
        snapshots.OpenExports.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_client_that_stops_reading_is_disconnected_after_the_timeout()
    {
        var snapshots = new FakeSnapshots();
        var client = new SlowClient();
        var sending = SendAsync(snapshots, client);
        await client.TakeAsync();
        await client.WaitForChunkAsync();
        _time.Advance(s_timeout - TimeSpan.FromSeconds(1));
        sending.IsCompleted.ShouldBeFalse();
        snapshots.OpenExports.Count.ShouldBe(1);
        _time.Advance(TimeSpan.FromSeconds(1));
        (await Should.ThrowAsync<StalledClientException>(() => sending.InTime())).Message.ShouldContain("for 30 s");
        snapshots.OpenExports.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_client_that_stopped_reading_does_not_keep_disk_space_that_the_node_needs()
    {
        var snapshots = new FakeSnapshots();
        var client = new SlowClient();
        var sending = SendAsync(snapshots, client);
        await client.WaitForChunkAsync();
        snapshots.OpenExports[0].Abort("the disk of n1 has no room");
        (await Should.ThrowAsync<QuorumException>(() => sending.InTime())).Message.ShouldBe("the disk of n1 has no room");
        snapshots.OpenExports.ShouldBeEmpty();
    }

    private Task SendAsync(FakeSnapshots snapshots, SlowClient client) =>
        SnapshotStream.SendAsync(snapshots.Take(), new ResponseHeader(), client, _time, CancellationToken.None);

    private static async Task<HttpResponseMessage> BeginAsync(HttpClient client, ServerFixture fixture)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{fixture.Server.Address}{Snapshot}")
        {
            Content = new ByteArrayContent(WireClient.Frame(new SnapshotRequest())),
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        request.Headers.TE.ParseAdd("trailers");
        return await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    private static IEnumerable<SnapshotResponse> ParseChunks(byte[] body)
    {
        for (var at = 0; at < body.Length;)
        {
            var length = (int)BinaryPrimitives.ReadUInt32BigEndian(body.AsSpan(at + 1));
            yield return SnapshotResponse.Parser.ParseFrom(body, at + 5, length);
            at += 5 + length;
        }
    }

    private static Task WaitForReleaseAsync(ServerFixture fixture) =>
        Eventually.ShouldBeAsync(() => fixture.Node.Snapshots.OpenExports.Count == 0, "the snapshot is released");

    /// <summary>A client that reads one chunk for each call to <see cref="TakeAsync"/>.</summary>
    private sealed class SlowClient : IAsyncStreamWriter<SnapshotResponse>
    {
        private readonly Channel<(SnapshotResponse Piece, TaskCompletionSource Taken)> _offered =
            Channel.CreateUnbounded<(SnapshotResponse, TaskCompletionSource)>();

        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(SnapshotResponse message)
        {
            var taken = new TaskCompletionSource();
            _offered.Writer.TryWrite((message, taken)).ShouldBeTrue();
            return taken.Task;
        }

        public Task<bool> WaitForChunkAsync() => _offered.Reader.WaitToReadAsync().AsTask().InTime();

        public async Task<SnapshotResponse> TakeAsync()
        {
            var (piece, taken) = await _offered.Reader.ReadAsync().AsTask().InTime();
            taken.SetResult();
            return piece;
        }
    }
}
