using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Turns;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Watches;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Watches;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Watches;

/// <summary>Cases that a short comparison with a real etcd cannot cover: slow clients, fragments and periodic notifications.</summary>
public sealed class WatchStreamTests : IDisposable
{
    private readonly KeyValueStore _store = new();
    private readonly FakeNode _node = new();
    private readonly ManualTime _time = new();
    private readonly FakeWatchClient _client = new();
    private readonly CancellationTokenSource _cancellation = new();
    private readonly MemoryBudget _memory = new(limitBytes: 1 << 20);
    private readonly MemoryBudget _watchMemory = new(limitBytes: 2200);
    private readonly MemoryBudget _spare = new(limitBytes: 1 << 20);
    private readonly FakeResponseBody _body = new();
    private readonly EventEncoder _events = new();
    private readonly WatchServiceOptions _options;
    private readonly SharedBatches _batches;
    private readonly WatchStream _stream;
    private readonly WatchOutput _output;
    private readonly Task _sending;
    private readonly AsyncLocal<bool> _isOwnStream = new() { Value = true };

    public WatchStreamTests()
    {
        _options = new()
        {
            FragmentBytes = 100, MaxResponseBytes = 500_000, WatchMemory = _watchMemory, EventMemory = _memory, SpareMemory = _spare,
        };
        _batches = new(_options, _time);
        _stream = new(_node, _store.Watches, _options, _events, _ => null, _time) { Batches = _batches };
        _output = new(_client, _body, _time, _cancellation.Token) { PieceBytes = 32 << 10 };
        _sending = _stream.SendAsync(_output, _cancellation.Token);
    }

    public void Dispose()
    {
        _cancellation.Cancel();
        _stream.Dispose();
        _batches.Dispose();
        _cancellation.Dispose();
    }

    [Fact]
    public async Task A_revision_that_does_not_fit_into_a_response_ends_the_watch_with_the_reason()
    {
        await CreateAsync(new() { Key = Text("a") });
        Put("a", new string('x', 500_000));
        var answer = await _client.NextAsync();
        (answer.IsCanceled, answer.CompactRevision).ShouldBe((true, 0));
        answer.CancelReason.ShouldContain("a response can have only 500000; watch with fragments");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 20)]
    public async Task A_revision_with_very_many_events_arrives_whole_and_after_the_earlier_ones(int spareBytes)
    {
        _spare.LimitBytes = spareBytes;
        const int Keys = 3000;
        for (var i = 0; i < Keys; i++) Put($"a{i:D4}", "old");
        var first = _store.Revision;
        DeleteAll();

        await CreateAsync(new() { Key = Text("a"), RangeEnd = Text("b"), StartRevision = first, PrevKv = true });
        var earlier = await _client.NextAsync();
        earlier.Header.Revision.ShouldBe(first);
        var large = await _client.NextAsync();

        await Eventually.ShouldBeAsync(() => _body.Written.WrittenCount == earlier.LaterBytes + large.LaterBytes, "all is written");
        WatchResponse.Parser.ParseFrom(_body.Written.WrittenSpan[earlier.LaterBytes..]).Events
            .Select(each => each.PrevKv.Key.ToStringUtf8())
            .ShouldBe(Enumerable.Range(0, Keys).Select(i => $"a{i:D4}"));
    }

    [Fact]
    public async Task A_response_is_never_completed_without_events_that_were_compacted_meanwhile()
    {
        _store.Watches.RetainedBytes = _spare.LimitBytes = 0;
        for (var i = 0; i < 3000; i++) Put($"a{i:D4}", "old");
        await CreateAsync(new() { Key = Text("a"), RangeEnd = Text("b"), PrevKv = true });
        _client.IsBlocked = true;
        DeleteAll();
        var large = await _client.NextAsync();

        _time.Advance(WatchHolds.MaxTime);
        for (var i = 0; i < 3000; i++) Put("c");
        _store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = _store.Revision }));
        _client.IsBlocked = false;

        await Should.ThrowAsync<StalledClientException>(() => _sending.InTime());
        _body.Written.WrittenCount.ShouldBeLessThan(large.LaterBytes);
    }

    [Fact]
    public async Task Cancelling_a_compacted_watch_gets_an_answer()
    {
        Put("a");
        _store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = 2 }));
        await CreateAsync(new() { Key = Text("a"), StartRevision = 1 });
        (await _client.NextAsync()).CompactRevision.ShouldBe(2);

        await _stream.EnqueueAsync(new() { CancelRequest = new() }, CancellationToken.None);

        (await _client.NextAsync()).IsCanceled.ShouldBeTrue();
    }

    [Fact]
    public async Task Without_spare_memory_a_waiting_stream_holds_no_event()
    {
        _spare.LimitBytes = 0;
        await CreateAsync(new() { Key = Text("a") });
        await Eventually.ShouldBeAsync(() => _body.Flushes == 1, "the first answer is sent");
        _body.IsSlow = true;
        var value = string.Concat(Enumerable.Range(0, 20_000));
        Put("a", value);
        var answer = await _client.NextAsync();
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count == 1, "the sender waits for the client");
        _memory.TakenBytes.ShouldBe(0);
        await Eventually.ShouldBeAsync(() => IsEventFreed("a"), "the event is freed");

        _body.IsSlow = false;
        _body.Read();

        await Eventually.ShouldBeAsync(() => _body.Written.WrittenCount == answer.LaterBytes, "the event is written");
        WatchResponse.Parser.ParseFrom(_body.Written.WrittenSpan).Events.Single().Kv.Value.ToStringUtf8().ShouldBe(value);
    }

    [Fact]
    public async Task Nothing_is_read_ahead_for_a_slow_client_so_a_compaction_cancels_its_watch()
    {
        _store.Watches.RetainedBytes = 0;
        await CreateAsync(new() { Key = Text("a") });
        _client.IsBlocked = true;
        for (var i = 0; i < 3000; i++) Put("a");
        var first = await _client.NextAsync();
        _client.Waiting.ShouldBe(0, "nothing was read ahead for the client");
        first.Events.Count.ShouldBeLessThanOrEqualTo(1000);

        var compacted = _store.Revision;
        _store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = compacted }));
        _client.IsBlocked = false;
        var last = first;
        while (!last.IsCanceled) last = await _client.NextAsync();
        last.CompactRevision.ShouldBe(compacted);
        _store.Watches.Count.ShouldBe(0);
    }

    [Fact]
    public async Task A_large_revision_is_read_once_for_all_its_watches_and_its_memory_returns()
    {
        for (var i = 0; i < 3000; i++) Put($"a{i:D4}");
        for (var i = 0; i < 3; i++) await CreateAsync(new() { Key = Text("a"), RangeEnd = Text("b") });
        DeleteAll();

        WatchAnswer[] answers = [await _client.NextAsync(), await _client.NextAsync(), await _client.NextAsync()];

        await Eventually.ShouldBeAsync(() => _body.Written.WrittenCount == answers.Sum(answer => answer.LaterBytes), "all is written");
        WatchResponse.Parser.ParseFrom(_body.Written.WrittenSpan).Events.Count.ShouldBe(9000);
        _batches.ReadCount.ShouldBe(1);
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count == 1, "the batch is idle, and the holds have ended");
        _time.Advance(TimeSpan.FromSeconds(1));
        _spare.TakenBytes.ShouldBe(0);
    }

    [Fact]
    public async Task Only_the_first_watch_tries_to_read_a_large_revision_on_a_shared_thread()
    {
        for (var i = 0; i < 3000; i++) Put($"a{i:D4}");
        for (var i = 0; i < 3; i++) await CreateAsync(new() { Key = Text("a"), RangeEnd = Text("b") });
        var abandoned = 0;
        void Count(object? sender, FirstChanceExceptionEventArgs thrown)
        {
            if (thrown.Exception is LongReadException && _isOwnStream.Value) Interlocked.Increment(ref abandoned);
        }

        AppDomain.CurrentDomain.FirstChanceException += Count;
        DeleteAll();
        for (var i = 0; i < 3; i++) await _client.NextAsync();
        AppDomain.CurrentDomain.FirstChanceException -= Count;

        abandoned.ShouldBe(1);
    }

    [Fact]
    public async Task A_compaction_does_not_overtake_a_live_watch_that_gets_a_large_revision()
    {
        _store.Watches.RetainedBytes = 0;
        for (var i = 0; i < 3000; i++) Put($"a{i:D4}");
        await CreateAsync(new() { Key = Text("a"), RangeEnd = Text("b") });
        _client.IsBlocked = true;
        DeleteAll();
        await _client.NextAsync();

        Put("a");
        for (var i = 0; i < 3000; i++) Put("c");
        _store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = _store.Revision }));
        _client.IsBlocked = false;

        (await _client.NextAsync()).IsCanceled.ShouldBeFalse();
    }

    [Fact]
    public async Task A_slow_client_is_sent_small_batches()
    {
        await CreateAsync(new() { Key = Text("a"), StartRevision = 2 });
        _client.IsBlocked = true;
        for (var i = 0; i < 100; i++) Put("a", new string('x', 10_000));
        await _client.NextAsync();
        _client.IsBlocked = false;
        (await _client.NextAsync()).SizeBytes.ShouldBeInRange(60_000, 80_000);
    }

    [Fact]
    public async Task Large_events_wait_in_the_store_until_there_is_memory()
    {
        await CreateAsync(new() { Key = Text("a"), PrevKv = true });
        _memory.TryTakeRequest(900_000).ShouldBeTrue();
        Put("a", new string('x', 100_000));
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count == 1, "the sender waits for memory");
        _client.Waiting.ShouldBe(0);

        _memory.Return(900_000);
        _time.Advance(TimeSpan.FromSeconds(1));
        (await _client.NextAsync()).SizeBytes.ShouldBeInRange(100_000, 110_000);
        await Eventually.ShouldBeAsync(() => _memory.TakenBytes == 0, "the client has read the event");
    }

    [Fact]
    public async Task The_store_can_free_events_that_wait_for_memory()
    {
        _store.Watches.RetainedBytes = 0;
        await CreateAsync(new() { Key = Text("a") });
        _memory.TryTakeRequest(900_000).ShouldBeTrue();
        var value = PutAndForget("a", 100_000);
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count == 1, "the sender waits for memory");
        Put("a");
        for (var i = 0; i < 3000; i++) Put("b");
        _store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = _store.Revision }));
        await Eventually.ShouldBeAsync(() => IsFreed(value), "the value is freed");

        _memory.Return(900_000);
        _time.Advance(TimeSpan.FromSeconds(1));
        (await _client.NextAsync()).CompactRevision.ShouldBe(_store.Compacted);
    }

    [Fact]
    public async Task A_client_that_reads_large_events_slowly_gets_them()
    {
        await CreateAsync(new() { Key = Text("a") });
        await Eventually.ShouldBeAsync(() => _body.Flushes == 1, "the first answer is sent");
        _body.IsSlow = true;
        Put("a", new string('x', 300_000));
        const int Pieces = 10;
        for (var flushes = 2; flushes < 2 + Pieces; flushes++)
        {
            await Eventually.ShouldBeAsync(() => _body.Flushes == flushes && _time.Waiting.Count == 1, "the sender waits for the client");
            _time.Advance(SlowClientGuard.Timeout - TimeSpan.FromSeconds(1));
            _body.Read();
        }

        await Eventually.ShouldBeAsync(() => _spare.TakenBytes == 0, "the client has read the event");
        _sending.IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task A_client_that_stops_reading_large_events_is_disconnected()
    {
        await CreateAsync(new() { Key = Text("a") });
        await Eventually.ShouldBeAsync(() => _body.Flushes == 1, "the first answer is sent");
        _body.IsSlow = true;
        Put("a", new string('x', 100_000));
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count == 1, "the sender waits for the client");
        _time.Advance(SlowClientGuard.Timeout);
        (await Should.ThrowAsync<StalledClientException>(() => _sending.InTime()))
            .Message.ShouldBe("it read less than 32 KiB in 10 s");
        (_memory.TakenBytes, _spare.TakenBytes).ShouldBe((0, 0));
    }

    [Fact]
    public async Task Watches_hold_memory_until_they_are_closed()
    {
        var large = new string('x', 1000);
        await CreateAsync(new() { Key = Text(large), WatchId = 5 });
        await _stream.EnqueueAsync(new() { CreateRequest = new() { Key = Text("a"), RangeEnd = Text(large) } }, CancellationToken.None);
        (await _client.NextAsync()).CancelReason.ShouldBe("etcdserver: too many requests");
        _watchMemory.TakenBytes.ShouldBe(1600);

        await _stream.EnqueueAsync(new() { CancelRequest = new() { WatchId = 5 } }, CancellationToken.None);
        (await _client.NextAsync()).IsCanceled.ShouldBeTrue();
        _watchMemory.TakenBytes.ShouldBe(0);
        await CreateAsync(new() { Key = Text("a"), RangeEnd = Text(large) });
        _stream.Dispose();
        _watchMemory.TakenBytes.ShouldBe(0);
    }

    [Fact]
    public async Task Fragments_split_a_revision()
    {
        await CreateAsync(new() { Key = Text("a"), RangeEnd = Text("b"), Fragment = true });
        var txn = new TxnRequest();
        for (var i = 0; i < 10; i++)
            txn.Success.Add(new RequestOp { RequestPut = new() { Key = Text($"a{i}"), Value = Text("0123456789") } });
        _store.Apply(1, Command.Encode(CommandKind.Txn, txn));
        _store.Announce();
        var answers = new List<WatchAnswer> { await _client.NextAsync() };
        while (answers[^1].IsFragment) answers.Add(await _client.NextAsync());
        answers.Count.ShouldBe(4);
        answers.Sum(answer => answer.Events.Count).ShouldBe(10);
        answers.ShouldAllBe(answer => answer.Header.Revision == 2);
    }

    [Fact]
    public async Task A_watch_without_events_gets_progress_notifications()
    {
        await CreateAsync(new() { Key = Text("a"), ProgressNotify = true });
        await CreateAsync(new() { Key = Text("a") });
        Put("b");
        await AdvanceAsync(TimeSpan.FromMinutes(10));
        var progress = await _client.NextAsync();
        (progress.WatchId, progress.Header.Revision, progress.Events.Count).ShouldBe((0, 2, 0));

        Put("a");
        (await _client.NextAsync()).Events.Count.ShouldBe(1);
        (await _client.NextAsync()).Events.Count.ShouldBe(1);
        await AdvanceAsync(TimeSpan.FromMinutes(10));
        await AdvanceAsync(TimeSpan.FromMinutes(10));
        (await _client.NextAsync()).Header.Revision.ShouldBe(3, "the period with an event had no notification");
    }

    [Fact]
    public async Task A_progress_request_is_answered_only_after_every_watch_has_caught_up()
    {
        await CreateAsync(new() { Key = Text("a") });
        _client.IsBlocked = true;
        for (var i = 0; i < 6; i++) Put(i == 5 ? "a" : "b");
        (await _client.NextAsync()).Header.Revision.ShouldBe(7);
        await _stream.EnqueueAsync(new() { CreateRequest = new() { Key = Text("b"), StartRevision = 2 } }, CancellationToken.None);
        await _stream.EnqueueAsync(new() { ProgressRequest = new() }, CancellationToken.None);
        _client.IsBlocked = false;

        (await _client.NextAsync()).IsCreated.ShouldBeTrue();
        (await _client.NextAsync()).Events.Count.ShouldBe(5);
        var progress = await _client.NextAsync();
        (progress.WatchId, progress.Header.Revision).ShouldBe((WatchAnswer.NoWatch, 7));
    }

    [Fact]
    public async Task A_watch_that_is_behind_gets_no_progress_notification()
    {
        Put("a");
        _client.IsBlocked = true;
        await CreateAsync(new() { Key = Text("a"), StartRevision = 1, ProgressNotify = true });
        _time.Advance(_options.ProgressPeriod);
        _client.IsBlocked = false;

        (await _client.NextAsync()).Events.Count.ShouldBe(1);
    }

    [Fact]
    public async Task A_stopped_node_ends_the_stream()
    {
        await CreateAsync(new() { Key = Text("a") });
        _store.Watches.Stop();
        (await Should.ThrowAsync<QuorumException>(() => _sending.InTime())).Error.ShouldBe(QuorumError.Stopped);
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private async Task CreateAsync(WatchCreateRequest request)
    {
        await _stream.EnqueueAsync(new() { CreateRequest = request }, CancellationToken.None);
        (await _client.NextAsync()).IsCreated.ShouldBeTrue();
    }

    /// <summary>Advances the time by a period, and waits until the next one begins.</summary>
    private async Task AdvanceAsync(TimeSpan period)
    {
        _time.Advance(period);
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count == 1, "the next period has begun");
    }

    private void Put(string key, string value = "")
    {
        _store.Apply(1, Command.Encode(CommandKind.Put, new PutRequest { Key = Text(key), Value = Text(value) }));
        _store.Announce();
    }

    private void DeleteAll()
    {
        _store.Apply(1, Command.Encode(CommandKind.DeleteRange, new DeleteRangeRequest { Key = Text("a"), RangeEnd = Text("b") }));
        _store.Announce();
    }

    private bool IsEventFreed(string key)
    {
        GC.Collect();
        _store.Index.Current.TryFind(Encoding.UTF8.GetBytes(key), out var slot).ShouldBeTrue();
        return _events.Find(new(slot.Newest, null)) is null;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference<KeyVersion> PutAndForget(string key, int sizeBytes)
    {
        Put(key, new string('x', sizeBytes));
        _store.Index.Current.TryFind(Encoding.UTF8.GetBytes(key), out var slot).ShouldBeTrue();
        return new(slot.Newest);
    }

    private static bool IsFreed(WeakReference<KeyVersion> version)
    {
        GC.Collect();
        return !version.TryGetTarget(out _);
    }
}
