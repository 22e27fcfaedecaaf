using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Streamed;
using ActorQuorum.Client.Transport;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Streamed;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>One stream between a client and a server whose node the test controls.</summary>
public sealed class CallStreamTests : IAsyncLifetime, IAsyncDisposable
{
    private readonly CallStream _stream = new(maxIdleTime: TimeSpan.FromHours(1));
    private ServerFixture _fixture = null!;
    private Endpoint _endpoint = null!;
    private Task<bool> _running = null!;

    public async Task InitializeAsync()
    {
        _fixture = await ServerFixture.OpenAsync();
        _endpoint = new(_fixture.Server.Address);
        _running = _stream.RunAsync(_endpoint.Calls);
        await Eventually.ShouldBeAsync(() => _stream.IsReady, "the node has accepted the stream");
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        _endpoint.Dispose();
        await _fixture.DisposeAsync();
    }

    [Fact]
    public async Task A_call_gets_the_response_or_the_error_of_its_unary_method()
    {
        var revisions = await Task.WhenAll(Enumerable.Range(0, 1000).Select(i => Start(CommandKind.Put, Put($"k{i}", 200)))).InTime();
        var (found, missing) = (new RangeRequest { Key = Text("k7") }, new RangeRequest { Key = Text("k7"), Revision = 5000 });

        revisions.Select(bytes => PutResponse.Parser.ParseFrom(bytes).Header.Revision)
            .ShouldBe(Enumerable.Range(2, 1000).Select(i => (long)i));
        RangeResponse.Parser.ParseFrom(await Start(CommandKind.Range, found).InTime())
            .ShouldBe(await _endpoint.Calls.AsyncUnaryCall(EtcdMethods.Range, null, default, found));
        (await FailAsync(Start(CommandKind.Range, missing))).Status
            .ShouldBe((await FailAsync(_endpoint.Calls.AsyncUnaryCall(EtcdMethods.Range, null, default, missing).ResponseAsync)).Status);
    }

    [Fact]
    public async Task An_error_of_the_node_keeps_its_reason()
    {
        _fixture.Node.Failure = new QuorumException(QuorumError.NoSpace, "the disk of n2 is full");

        Endpoint.GetMessage(await FailAsync(Start(CommandKind.Put, Put("a")))).ShouldBe($"{EtcdErrors.NoSpace}: the disk of n2 is full");
    }

    [Fact]
    public async Task A_call_whose_answer_could_be_long_is_declined_without_effect()
    {
        await _endpoint.Calls.AsyncUnaryCall(EtcdMethods.Put, null, default, Put("large", 20_000));

        (await Start(CommandKind.Range, new RangeRequest { Key = Text("large") }).InTime()).ShouldBeNull();
        (await Start(CommandKind.Put, new PutRequest { Key = Text("large"), PrevKv = true }).InTime()).ShouldBeNull();
        (await Start(CommandKind.DeleteRange, new DeleteRangeRequest { Key = Text("large"), PrevKv = true }).InTime()).ShouldBeNull();
        (await Start(CommandKind.Compact, new CompactionRequest { Revision = 2 }).InTime()).ShouldBeNull();
        _fixture.Node.Status.AppliedIndex.ShouldBe(1);
    }

    [Fact]
    public async Task A_cancellation_or_a_deadline_ends_one_call_on_both_sides()
    {
        using var cancellation = new CancellationTokenSource();
        _fixture.Node.BlocksRequests = true;
        var (cancelled, other) = (Start(CommandKind.Put, Put("a"), token: cancellation.Token), Start(CommandKind.Put, Put("b")));
        await Eventually.ShouldBeAsync(() => _fixture.Node.Waiting == 2, "both calls wait");

        await cancellation.CancelAsync();
        var late = Start(CommandKind.Put, Put("c"), TimeSpan.FromMilliseconds(50));

        (await FailAsync(cancelled)).StatusCode.ShouldBe(StatusCode.Cancelled);
        (await FailAsync(late)).StatusCode.ShouldBe(StatusCode.DeadlineExceeded);
        await Eventually.ShouldBeAsync(() => _fixture.Node.Waiting == 1, "the node has dropped both");
        other.IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public void A_call_that_is_already_cancelled_is_not_sent() =>
        (TryStart(CommandKind.Put, Put("a"), TimeSpan.FromMinutes(1), new(canceled: true)) is null).ShouldBeTrue();

    [Fact]
    public async Task A_stopping_node_answers_the_calls_that_it_has_begun()
    {
        _fixture.Node.BlocksRequests = true;
        var begun = Start(CommandKind.Put, Put("a"));
        await Eventually.ShouldBeAsync(() => _fixture.Node.Waiting == 1, "the call waits");

        var draining = _fixture.Server.DrainAsync();
        await Eventually.ShouldBeAsync(() => _stream.IsClosing, "the client knows of the stop");
        _fixture.Node.Release();

        (await begun.InTime()).ShouldNotBeNull();
        await Task.WhenAll(draining, _running).InTime();
    }

    [Fact]
    public async Task A_broken_stream_leaves_the_outcome_of_its_writes_open()
    {
        _fixture.Node.BlocksRequests = true;
        var put = Start(CommandKind.Put, Put("a"));
        await Eventually.ShouldBeAsync(() => _fixture.Node.Waiting == 1, "the call waits");

        await _fixture.Server.StopAsync();

        _endpoint.TranslateException(await FailAsync(put)).Failure.ShouldBeOneOf(CallFailure.ResponseLost, CallFailure.Unavailable);
        await Eventually.ShouldBeAsync(() => _fixture.Node.Waiting == 0, "the node has dropped the call");
    }

    [Fact]
    public async Task A_node_that_starts_again_leaves_the_calls_to_the_unary_methods()
    {
        _fixture.Node.HasOutdatedUsers = true;

        (await Start(CommandKind.Put, Put("a")).InTime()).ShouldBeNull();
        (await _running.InTime(), _fixture.Node.Requests).ShouldBe((true, 0));
    }

    [Fact]
    public async Task Client_and_node_both_limit_the_calls_without_an_answer()
    {
        _fixture.Node.BlocksRequests = true;
        for (var i = 0; i < InFlightCalls.MaxCalls; i++) _ = Start(CommandKind.Put, Put("a"));
        (TryStart(CommandKind.Put, Put("a"), TimeSpan.FromMinutes(1), default) is null).ShouldBeTrue();

        using var stream = _endpoint.Calls.AsyncDuplexStreamingCall(EtcdMethods.Exchange, null, default);
        var calls = Enumerable.Range(1, InFlightCalls.MaxCalls + 1)
            .Select(id => new StreamedCall { Id = id, Kind = (int)CommandKind.Put, Request = Put("a").ToByteString() });
        await stream.RequestStream.WriteAsync(new() { Calls = { calls } });

        (await FailAsync(stream.ResponseStream.ReadAllAsync().ToListAsync().AsTask())).StatusCode.ShouldBe(StatusCode.InvalidArgument);
    }

    [Fact]
    public async Task A_late_call_tells_its_caller_and_still_gets_its_answer()
    {
        _fixture.Node.BlocksRequests = true;
        var call = Begin(Put("a"));
        await call.Task.InTime();
        call.Response.ShouldBeNull();

        _fixture.Node.Release();

        PutResponse.Parser.ParseFrom(await call.WaitForEndAsync(default).InTime()).Header.Revision.ShouldBe(2);
    }

    [Fact]
    public async Task A_caller_that_blocks_its_thread_for_a_further_call_gets_the_answer()
    {
        _fixture.Node.BlocksRequests = true;
        var callers = Enumerable.Range(0, 3).Select(_ => Begin(Put("a")).Task.ContinueWith(
            _ => Start(CommandKind.Put, Put("b")).Wait(Eventually.Deadline), default, TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default)).ToList();

        _fixture.Node.Release();

        (await Task.WhenAll(callers).InTime()).ShouldBe([true, true, true]);
    }

    [Fact]
    public async Task Calls_wait_for_the_callers_that_are_woken_until_they_are_half_of_all()
    {
        for (var i = 0; i < 4; i++) _stream.OnCallerWoken();
        List<PendingCall> calls = [Begin(Put("a")), Begin(Put("b")), Begin(Put("c"))];
        await Task.WhenAll(calls.Select(call => call.Task)).InTime();
        _fixture.Node.Requests.ShouldBe(0);

        calls.Add(Begin(Put("d")));

        (await Task.WhenAll(calls.Select(call => call.WaitForEndAsync(default))).InTime()).ShouldAllBe(answer => answer != null);
    }

    [Fact]
    public void Long_answers_leave_in_several_messages_and_the_last_one_ends_the_stream()
    {
        var answers = Enumerable.Range(1, 10).Select(id => new StreamedAnswer { Id = id, Response = Text(new('v', 400)) }).ToList();

        var pieces = CallService.Split(new() { Answers = { answers }, IgnoresFrom = 11 }, pieceBytes: 1000).ToList();

        pieces.SelectMany(piece => piece.Answers).ShouldBe(answers);
        pieces.Select(piece => (piece.Answers.Count, piece.IgnoresFrom)).ShouldBe([(3, 0), (3, 0), (3, 0), (1, 11)]);
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private static PutRequest Put(string key, int valueBytes = 0) => new() { Key = Text(key), Value = Text(new('v', valueBytes)) };

    private static Task<RpcException> FailAsync(Task call) => Assert.ThrowsAsync<RpcException>(() => call.InTime());

    private PendingCall Begin(PutRequest put) =>
        _stream.TryStart(CommandKind.Put, put.ToByteString(), ByteString.Empty, TimeSpan.FromMinutes(5), default)!;

    private Task<ByteString?> Start(CommandKind kind, IMessage request, TimeSpan? timeout = null, CancellationToken token = default) =>
        TryStart(kind, request, timeout ?? TimeSpan.FromMinutes(5), token) ?? throw new InvalidOperationException("The stream is closed.");

    private Task<ByteString?>? TryStart(CommandKind kind, IMessage request, TimeSpan timeout, CancellationToken token) =>
        _stream.TryStart(kind, request.ToByteString(), ByteString.Empty, timeout, token)?.WaitForEndAsync(token);
}
