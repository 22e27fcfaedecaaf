using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Tests.Journals.Fakes;

namespace ActorQuorum.Tests.Journals;

/// <summary>A query keeps the limits of its pages and its range, and rejects an offset or an ID that it cannot serve.</summary>
[Trait("Kind", "gate")]
public sealed class QueryBoundsTests : VirtualTimeTests
{
    private static string Id => FakeJournalClusters.LateId;

    private MultiClusterQueries Queries => new(Journal.Connect().Journal, IsLive: false);

    [Theory]
    [InlineData(100, 1, 1, 32)]
    [InlineData(100, 1, 33, 64)]
    [InlineData(33, 512 << 10, 99, 32)]
    public void A_page_grows_by_32_records_up_to_the_wanted_number_or_16_MiB(int events, int sizeBytes, int wanted, int pageEvents) =>
        Run(async () =>
        {
            await WriteAsync(events, sizeBytes);
            List<int> pages = [];

            await foreach (var page in (Queries with { PageEvents = wanted }).ByTagAsync(null, JournalPosition.Start))
                pages.Add(page.Count());

            pages.ShouldBe(Enumerable.Range(0, events).Chunk(pageEvents).Select(page => page.Length));
        });

    [Theory]
    [InlineData(4, 2)]
    [InlineData(4, 4)]
    [InlineData(34, 33)]
    public void A_corrupt_record_is_marked_and_fails_no_read_that_ends_before_it(int events, int corrupt) => Run(async () =>
    {
        await WriteAsync(events);
        await Journal.DamageAsync(new() { Key = Journal.Keys[0].Record(KeyName.Of(Id), corrupt) });
        var reader = new EventReader(new(Journal.Open("first")), Journal.Keys[0]);
        for (var to = events - 3; to <= events; to++)
        {
            (await reader.ReadAsync(KeyName.Of(Id), 1, to, default).ListAsync()).Select(read => (int)read.SequenceNr)
                .ShouldBe(Enumerable.Range(1, to));
            (await reader.ReadAsync(KeyName.Of(Id), to + 1, to, default).ListAsync()).ShouldBeEmpty();
            (await reader.FindOffsetAsync(KeyName.Of(Id), to + 1) is null).ShouldBe(to == events || to + 1 == corrupt, $"after {to}");
        }

        await Journal.GrowAsync();
        (await Queries.FromTimeAsync(null, ticks: events + 1).ListAsync()).Select(found => found.Event.SequenceNr).ShouldBe([corrupt]);
    });

    [Theory]
    [InlineData(0, false)]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void A_query_fails_if_an_id_has_fewer_events_than_it_has_seen(int events, bool fails) => Run(async () =>
    {
        await WriteAsync(events);
        var queries = new JournalQueries(Journal.Open("first"), Journal.Keys[0], isLive: false) { KnownHighest = 3 };

        (await Record.ExceptionAsync(queries.ByPersistenceIdAsync(Id, 0, 9).ListAsync) is UnknownOffsetException).ShouldBe(fails);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_query_of_a_half_erased_id_fails(bool hasClusters) => Run(async () =>
    {
        await WriteAsync(events: 2);
        if (hasClusters) await Journal.GrowAsync();
        await Journal.Connect().SettleAsync();

        await Journal.Connect(Journal.InterruptErasure).EraseAsync(Id, default).ShouldFailAsync();

        await RejectAsync(Queries.ByPersistenceIdAsync(Id, 0, 9));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_error_offers_a_position_only_for_an_offset_that_a_restore_can_have_lost(bool hasClusters) => Run(async () =>
    {
        await WriteAsync(events: 2);
        var end = (await Journal.Connect().QueryAsync())[^1].Offset;
        if (hasClusters) await Journal.GrowAsync();
        (long, long?)[] cases = [(end + 1, end), (1, hasClusters ? 0 : null), (Epoch.ToOffset(Epoch.GetNumber(end) + 1, 1, 0), null)];
        foreach (var (offset, offered) in cases)
        {
            var error = await RejectAsync((Queries with { Slices = new(0, 1022) }).ByTagAsync(null, JournalPosition.After(offset)));
            (JournalPosition.Parse(error.ResumeText ?? "")?.GetOffset(0)).ShouldBe(offered);
            error.Message.ShouldContain(offered is null ? "without an offset" : $"continue from {error.ResumeText}");
            error = await RejectAsync(Queries.ByTagAsync(null, JournalPosition.After(offset)));
            error.Message.ShouldContain(offered is null ? "without an offset" : "continue from");
        }

        JournalPosition[] fromLargerJournal = [JournalPosition.Start.With(2, 0), JournalPosition.Start with { PassedMoves = 2 }];
        foreach (var position in fromLargerJournal) await RejectAsync(Queries.ByTagAsync(null, position));
        Journal.Stopped.Add(Journal.Clusters.Keys.Last());
        (await GetErrorAsync(Queries.ByTagAsync(null, fromLargerJournal[0]).ListAsync())).ShouldBe(QuorumError.NoLeader);
    });

    [Fact]
    public void A_browser_with_an_outdated_map_counts_the_data_of_all_clusters() => Run(async () =>
    {
        var browser = new MultiClusterBrowser(Journal.Connect().Journal);
        for (var count = 1; count <= 3; count++)
        {
            if (count > 1) await Journal.GrowAsync();
            var actor = await Journal.Connect().StartAsync(Id);
            await actor.PersistAsync(new int[20]);
            await actor.SaveAsync(actor.State);
            (await browser.SummarizeAsync(Id)).ShouldBe(new(Id, Highest: 20 * count, Writes: count, Snapshots: count));
        }

        var manifestBytes = Journal.List("s").Sum(entry => entry.Key.Length + entry.Value.Length);
        (await browser.MeasureAsync('s', KeyName.Of(Id))).ShouldBe((3, manifestBytes + (sizeof(int) * (20 + 40 + 60))));
    });

    private static async Task<UnknownOffsetException> RejectAsync(IAsyncEnumerable<IEnumerable<FoundEvent>> query) =>
        (await Record.ExceptionAsync(query.ListAsync)).ShouldBeOfType<UnknownOffsetException>();

    private async Task WriteAsync(int events, int sizeBytes = 4)
    {
        var writer = Journal.Connect().Writer;
        for (var head = 0; head < events; head++)
        {
            var write = new RecordWrite(Id, head, default);
            write.Add([ListActor.ToEvent(head + 1, 0, "w") with { Payload = new(0, "", new byte[sizeBytes]) }], sizeBytes);
            await writer.WriteAsync(write);
        }
    }
}
