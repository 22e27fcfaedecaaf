using ActorQuorum.Journals;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Tests.Journals;

public sealed class LiveIdsTests
{
    private readonly DiskJournalCluster _fixture = new();
    private readonly ManualTime _time = new();

    /// <summary>The rig's watches end at once, like one that begins at a compacted revision.</summary>
    [Theory]
    [InlineData(0, 200)]
    [InlineData(40_000, 40_000)]
    [InlineData(3_600_000, 60_000)]
    public async Task A_query_whose_watch_fails_pauses_before_it_scans_again(int scanMilliseconds, int pauseMilliseconds)
    {
        await _fixture.WriteAsync("a", 1, 1);
        var pages = new JournalQueries(_fixture.Store, TestEvents.Keys, isLive: true).PersistenceIdsAsync().GetAsyncEnumerator();
        await MoveNextAsync(pages);
        pages.Current.ShouldBe(["a"]);
        _time.Advance(TimeSpan.FromMilliseconds(scanMilliseconds));
        await _fixture.WriteAsync("b", 1, 1);

        var next = MoveNextAsync(pages);

        _time.Waiting.ShouldBe([TimeSpan.FromMilliseconds(pauseMilliseconds)]);
        _time.Advance(TimeSpan.FromMilliseconds(pauseMilliseconds));
        await next.InTime();
        pages.Current.ShouldBe(["b"]);
        await pages.DisposeAsync();
    }

    private Task<bool> MoveNextAsync(IAsyncEnumerator<IEnumerable<string>> pages)
    {
        var previous = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(new ManualContext(_time));
        try
        {
            return pages.MoveNextAsync().AsTask();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(previous);
        }
    }

    private sealed class ManualContext(ManualTime time) : SchedulingContext
    {
        public override TimeProvider Time => time;

        public override ulong NewId() => (ulong)Random.Shared.NextInt64();

        public override void Cancel(CancellationTokenSource source) => source.Cancel();
    }
}
