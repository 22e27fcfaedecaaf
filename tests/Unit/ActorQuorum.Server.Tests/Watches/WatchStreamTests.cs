using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Watches;

namespace ActorQuorum.Server.Tests.Watches;

/// <summary>How a watch stream reports progress, cancels a watch, and ends.</summary>
public sealed class WatchStreamTests : WatchStreamTestBase
{
    [Fact]
    public async Task Cancelling_a_compacted_watch_gets_an_answer()
    {
        Put("a");
        Store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = 2 }));
        await CreateAsync(new() { Key = Text("a"), StartRevision = 1 });
        (await Client.NextAsync()).CompactRevision.ShouldBe(2);

        await Stream.EnqueueAsync(new() { CancelRequest = new() }, CancellationToken.None);

        (await Client.NextAsync()).IsCanceled.ShouldBeTrue();
    }

    [Fact]
    public async Task A_watch_without_events_gets_progress_notifications()
    {
        await CreateAsync(new() { Key = Text("a"), ProgressNotify = true });
        await CreateAsync(new() { Key = Text("a") });
        Put("b");
        await AdvanceAsync(TimeSpan.FromMinutes(10));
        var progress = await Client.NextAsync();
        (progress.WatchId, progress.Header.Revision, progress.Events.Count).ShouldBe((0, 2, 0));

        Put("a");
        (await Client.NextAsync()).Events.Count.ShouldBe(1);
        (await Client.NextAsync()).Events.Count.ShouldBe(1);
        await AdvanceAsync(TimeSpan.FromMinutes(10));
        await AdvanceAsync(TimeSpan.FromMinutes(10));
        (await Client.NextAsync()).Header.Revision.ShouldBe(3, "the period with an event had no notification");
    }

    [Fact]
    public async Task A_progress_request_is_answered_only_after_every_watch_has_caught_up()
    {
        await CreateAsync(new() { Key = Text("a") });
        Client.IsBlocked = true;
        for (var i = 0; i < 6; i++) Put(i == 5 ? "a" : "b");
        (await Client.NextAsync()).Header.Revision.ShouldBe(7);
        await Stream.EnqueueAsync(new() { CreateRequest = new() { Key = Text("b"), StartRevision = 2 } }, CancellationToken.None);
        await Stream.EnqueueAsync(new() { ProgressRequest = new() }, CancellationToken.None);
        Client.IsBlocked = false;

        (await Client.NextAsync()).IsCreated.ShouldBeTrue();
        (await Client.NextAsync()).Events.Count.ShouldBe(5);
        var progress = await Client.NextAsync();
        (progress.WatchId, progress.Header.Revision).ShouldBe((EncodedWatchResponse.NoWatch, 7));
    }

    [Fact]
    public async Task A_watch_that_is_behind_gets_no_progress_notification()
    {
        Put("a");
        Client.IsBlocked = true;
        await CreateAsync(new() { Key = Text("a"), StartRevision = 1, ProgressNotify = true });
        Time.Advance(Options.ProgressPeriod);
        Client.IsBlocked = false;

        (await Client.NextAsync()).Events.Count.ShouldBe(1);
    }

    [Fact]
    public async Task A_stopped_node_ends_the_stream()
    {
        await CreateAsync(new() { Key = Text("a") });
        Store.Watches.Stop();
        (await Should.ThrowAsync<QuorumException>(() => Sending.InTime())).Error.ShouldBe(QuorumError.Stopped);
    }

    /// <summary>Advances the time by a period, and waits until the next one begins.</summary>
    private async Task AdvanceAsync(TimeSpan period)
    {
        Time.Advance(period);
        await Eventually.ShouldBeAsync(() => Time.Waiting.Count == 1, "the next period has begun");
    }
}
