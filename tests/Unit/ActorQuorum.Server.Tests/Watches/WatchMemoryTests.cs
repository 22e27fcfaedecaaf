using System.Runtime.CompilerServices;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.Server.Tests.Watches;

/// <summary>How a watch stream limits its memory, even when its client is slow.</summary>
public sealed class WatchMemoryTests : WatchStreamTestBase
{
    [Fact]
    public async Task Without_spare_memory_a_waiting_stream_holds_no_event()
    {
        SpareMemory.LimitBytes = 0;
        await CreateAsync(new() { Key = Text("a") });
        await Eventually.ShouldBeAsync(() => Body.Flushes == 1, "the first answer is sent");
        Body.IsSlow = true;
        var value = string.Concat(Enumerable.Range(0, 20_000));
        Put("a", value);
        var answer = await Client.NextAsync();
        await Eventually.ShouldBeAsync(() => Time.Waiting.Count == 1, "the sender waits for the client");
        EventMemory.ReservedBytes.ShouldBe(0);
        await Eventually.ShouldBeAsync(() => IsEventFreed("a"), "the event is freed");

        Body.IsSlow = false;
        Body.Read();

        await Eventually.ShouldBeAsync(() => Body.Written.WrittenCount == answer.TrailingEventBytes, "the event is written");
        WatchResponse.Parser.ParseFrom(Body.Written.WrittenSpan).Events.Single().Kv.Value.ToStringUtf8().ShouldBe(value);
    }

    [Fact]
    public async Task Nothing_is_read_ahead_for_a_slow_client_so_a_compaction_cancels_its_watch()
    {
        Store.Watches.RetainedBytes = 0;
        await CreateAsync(new() { Key = Text("a") });
        Client.IsBlocked = true;
        for (var i = 0; i < 3000; i++) Put("a");
        var first = await Client.NextAsync();
        Client.Waiting.ShouldBe(0, "nothing was read ahead for the client");
        first.Events.Count.ShouldBeLessThanOrEqualTo(1000);

        var compacted = Store.Revision;
        Store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = compacted }));
        Client.IsBlocked = false;
        var last = first;
        while (!last.IsCanceled) last = await Client.NextAsync();
        last.CompactRevision.ShouldBe(compacted);
        Store.Watches.Count.ShouldBe(0);
    }

    [Fact]
    public async Task A_slow_client_is_sent_small_batches()
    {
        await CreateAsync(new() { Key = Text("a"), StartRevision = 2 });
        Client.IsBlocked = true;
        for (var i = 0; i < 100; i++) Put("a", new string('x', 10_000));
        await Client.NextAsync();
        Client.IsBlocked = false;
        (await Client.NextAsync()).SizeBytes.ShouldBeInRange(60_000, 80_000);
    }

    [Fact]
    public async Task Large_events_wait_in_the_store_until_there_is_memory()
    {
        await CreateAsync(new() { Key = Text("a"), PrevKv = true });
        EventMemory.TryReserveRequest(900_000).ShouldBeTrue();
        Put("a", new string('x', 100_000));
        await Eventually.ShouldBeAsync(() => Time.Waiting.Count == 1, "the sender waits for memory");
        Client.Waiting.ShouldBe(0);

        EventMemory.Return(900_000);
        Time.Advance(TimeSpan.FromSeconds(1));
        (await Client.NextAsync()).SizeBytes.ShouldBeInRange(100_000, 110_000);
        await Eventually.ShouldBeAsync(() => EventMemory.ReservedBytes == 0, "the client has read the event");
    }

    [Fact]
    public async Task The_store_can_free_events_that_wait_for_memory()
    {
        Store.Watches.RetainedBytes = 0;
        await CreateAsync(new() { Key = Text("a") });
        EventMemory.TryReserveRequest(900_000).ShouldBeTrue();
        var value = PutAndForget("a", 100_000);
        await Eventually.ShouldBeAsync(() => Time.Waiting.Count == 1, "the sender waits for memory");
        Put("a");
        for (var i = 0; i < 3000; i++) Put("b");
        Store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = Store.Revision }));
        await Eventually.ShouldBeAsync(() => IsFreed(value), "the value is freed");

        EventMemory.Return(900_000);
        Time.Advance(TimeSpan.FromSeconds(1));
        (await Client.NextAsync()).CompactRevision.ShouldBe(Store.Compacted);
    }

    [Fact]
    public async Task A_client_that_reads_large_events_slowly_gets_them()
    {
        await CreateAsync(new() { Key = Text("a") });
        await Eventually.ShouldBeAsync(() => Body.Flushes == 1, "the first answer is sent");
        Body.IsSlow = true;
        Put("a", new string('x', 300_000));
        const int Pieces = 10;
        for (var flushes = 2; flushes < 2 + Pieces; flushes++)
        {
            await Eventually.ShouldBeAsync(() => Body.Flushes == flushes && Time.Waiting.Count == 1, "the sender waits for the client");
            Time.Advance(SlowClientGuard.Timeout - TimeSpan.FromSeconds(1));
            Body.Read();
        }

        await Eventually.ShouldBeAsync(() => SpareMemory.ReservedBytes == 0, "the client has read the event");
        Sending.IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task A_client_that_stops_reading_large_events_is_disconnected()
    {
        await CreateAsync(new() { Key = Text("a") });
        await Eventually.ShouldBeAsync(() => Body.Flushes == 1, "the first answer is sent");
        Body.IsSlow = true;
        Put("a", new string('x', 100_000));
        await Eventually.ShouldBeAsync(() => Time.Waiting.Count == 1, "the sender waits for the client");
        Time.Advance(SlowClientGuard.Timeout);
        (await Should.ThrowAsync<StalledClientException>(() => Sending.InTime()))
            .Message.ShouldBe("it read less than 32 KiB in 10 s");
        (EventMemory.ReservedBytes, SpareMemory.ReservedBytes).ShouldBe((0, 0));
    }

    [Fact]
    public async Task Watches_hold_memory_until_they_are_closed()
    {
        var large = new string('x', 1000);
        await CreateAsync(new() { Key = Text(large), WatchId = 5 });
        await Stream.EnqueueAsync(new() { CreateRequest = new() { Key = Text("a"), RangeEnd = Text(large) } }, CancellationToken.None);
        (await Client.NextAsync()).CancelReason.ShouldBe("etcdserver: too many requests");
        WatchMemory.ReservedBytes.ShouldBe(1600);

        await Stream.EnqueueAsync(new() { CancelRequest = new() { WatchId = 5 } }, CancellationToken.None);
        (await Client.NextAsync()).IsCanceled.ShouldBeTrue();
        WatchMemory.ReservedBytes.ShouldBe(0);
        await CreateAsync(new() { Key = Text("a"), RangeEnd = Text(large) });
        Stream.Dispose();
        WatchMemory.ReservedBytes.ShouldBe(0);
    }

    private bool IsEventFreed(string key)
    {
        GC.Collect();
        var version = Store.Index.Current.FindLive(Encoding.UTF8.GetBytes(key)).ShouldNotBeNull();
        return Encoder.Find(new(version, null)) is null;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference<KeyVersion> PutAndForget(string key, int sizeBytes)
    {
        Put(key, new string('x', sizeBytes));
        var version = Store.Index.Current.FindLive(Encoding.UTF8.GetBytes(key)).ShouldNotBeNull();
        return new(version);
    }

    private static bool IsFreed(WeakReference<KeyVersion> version)
    {
        GC.Collect();
        return !version.TryGetTarget(out _);
    }
}
