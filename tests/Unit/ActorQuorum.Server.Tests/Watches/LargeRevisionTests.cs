using System.Runtime.ExceptionServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Watches;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.Server.Tests.Watches;

/// <summary>How a watch stream sends a revision with many or large events.</summary>
public sealed class LargeRevisionTests : WatchStreamTestBase
{
    private readonly AsyncLocal<bool> _isOwnStream = new() { Value = true };

    [Fact]
    public async Task A_revision_that_does_not_fit_into_a_response_ends_the_watch_with_the_reason()
    {
        await CreateAsync(new() { Key = Text("a") });
        Put("a", new string('x', 500_000));
        var answer = await Client.NextAsync();
        (answer.IsCanceled, answer.CompactRevision).ShouldBe((true, 0));
        answer.CancelReason.ShouldContain("a response can have only 500000; watch with fragments");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 20)]
    public async Task A_revision_with_very_many_events_arrives_whole_and_after_the_earlier_ones(int spareBytes)
    {
        SpareMemory.LimitBytes = spareBytes;
        const int Keys = 3000;
        for (var i = 0; i < Keys; i++) Put($"a{i:D4}", "old");
        var first = Store.Revision;
        DeleteAll();

        await CreateAsync(new() { Key = Text("a"), RangeEnd = Text("b"), StartRevision = first, PrevKv = true });
        var earlier = await Client.NextAsync();
        earlier.Header.Revision.ShouldBe(first);
        var large = await Client.NextAsync();

        await Eventually.ShouldBeAsync(
            () => Body.Written.WrittenCount == earlier.TrailingEventBytes + large.TrailingEventBytes, "all is written");
        WatchResponse.Parser.ParseFrom(Body.Written.WrittenSpan[earlier.TrailingEventBytes..]).Events
            .Select(each => each.PrevKv.Key.ToStringUtf8())
            .ShouldBe(Enumerable.Range(0, Keys).Select(i => $"a{i:D4}"));
    }

    [Fact]
    public async Task A_response_is_never_completed_without_events_that_were_compacted_meanwhile()
    {
        Store.Watches.RetainedBytes = SpareMemory.LimitBytes = 0;
        for (var i = 0; i < 3000; i++) Put($"a{i:D4}", "old");
        await CreateAsync(new() { Key = Text("a"), RangeEnd = Text("b"), PrevKv = true });
        Client.IsBlocked = true;
        DeleteAll();
        var large = await Client.NextAsync();

        Time.Advance(WatchHolds.MaxTime);
        for (var i = 0; i < 3000; i++) Put("c");
        Store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = Store.Revision }));
        Client.IsBlocked = false;

        await Should.ThrowAsync<StalledClientException>(() => Sending.InTime());
        Body.Written.WrittenCount.ShouldBeLessThan(large.TrailingEventBytes);
    }

    [Fact]
    public async Task A_large_revision_is_read_once_for_all_its_watches_and_its_memory_returns()
    {
        for (var i = 0; i < 3000; i++) Put($"a{i:D4}");
        for (var i = 0; i < 3; i++) await CreateAsync(new() { Key = Text("a"), RangeEnd = Text("b") });
        DeleteAll();

        EncodedWatchResponse[] answers = [await Client.NextAsync(), await Client.NextAsync(), await Client.NextAsync()];

        await Eventually.ShouldBeAsync(
            () => Body.Written.WrittenCount == answers.Sum(answer => answer.TrailingEventBytes), "all is written");
        WatchResponse.Parser.ParseFrom(Body.Written.WrittenSpan).Events.Count.ShouldBe(9000);
        Batches.ReadCount.ShouldBe(1);
        await Eventually.ShouldBeAsync(() => Time.Waiting.Count == 1, "the batch is idle, and the holds have ended");
        Time.Advance(TimeSpan.FromSeconds(1));
        SpareMemory.ReservedBytes.ShouldBe(0);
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
        for (var i = 0; i < 3; i++) await Client.NextAsync();
        AppDomain.CurrentDomain.FirstChanceException -= Count;

        abandoned.ShouldBe(1);
    }

    [Fact]
    public async Task A_compaction_does_not_overtake_a_live_watch_that_gets_a_large_revision()
    {
        Store.Watches.RetainedBytes = 0;
        for (var i = 0; i < 3000; i++) Put($"a{i:D4}");
        await CreateAsync(new() { Key = Text("a"), RangeEnd = Text("b") });
        Client.IsBlocked = true;
        DeleteAll();
        await Client.NextAsync();

        Put("a");
        for (var i = 0; i < 3000; i++) Put("c");
        Store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = Store.Revision }));
        Client.IsBlocked = false;

        (await Client.NextAsync()).IsCanceled.ShouldBeFalse();
    }

    [Fact]
    public async Task Fragments_split_a_revision()
    {
        await CreateAsync(new() { Key = Text("a"), RangeEnd = Text("b"), Fragment = true });
        var txn = new TxnRequest();
        for (var i = 0; i < 10; i++)
            txn.Success.Add(new RequestOp { RequestPut = new() { Key = Text($"a{i}"), Value = Text("0123456789") } });
        Store.Apply(1, Command.Encode(CommandKind.Txn, txn));
        Store.NotifyPublished();
        var answers = new List<EncodedWatchResponse> { await Client.NextAsync() };
        while (answers[^1].IsFragment) answers.Add(await Client.NextAsync());
        answers.Count.ShouldBe(4);
        answers.Sum(answer => answer.Events.Count).ShouldBe(10);
        answers.ShouldAllBe(answer => answer.Header.Revision == 2);
    }

    private void DeleteAll()
    {
        Store.Apply(1, Command.Encode(CommandKind.DeleteRange, new DeleteRangeRequest { Key = Text("a"), RangeEnd = Text("b") }));
        Store.NotifyPublished();
    }
}
