using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Platform;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Lsm;

namespace ActorQuorum.Tests.Journals;

public sealed class OffsetTests
{
    private readonly DiskJournalCluster _fixture = new();

    /// <summary>The revisions do not jump here, as after an import from etcd.</summary>
    [Theory]
    [InlineData(true, 0)]
    [InlineData(true, -3600)]
    [InlineData(false, 5)]
    public async Task After_a_restore_offsets_are_new_and_a_lost_one_says_where_to_continue(bool wasAppended, int clockSeconds)
    {
        _fixture.Level = wasAppended ? FeatureLevel.Current : FeatureLevel.Appends - 1;
        await _fixture.WriteAsync("a", 1, 20);
        FakeJournalCluster[] restored = [_fixture.Copy(clusterId: 2), _fixture.Copy(clusterId: 3)];
        _fixture.Now += TimeSpan.FromSeconds(2);
        await _fixture.WriteAsync("a", 21, 30);
        var issued = (await _fixture.ReadAsync()).ConvertAll(found => found.Offset);

        foreach (var fixture in restored)
        {
            await Should.ThrowAsync<UnknownOffsetException>(() => fixture.ReadAsync(issued[49]));
            fixture.Now += TimeSpan.FromSeconds(clockSeconds);
            await fixture.WriteAsync("a", 21, 50);
            foreach (var lost in issued[20..]) await Should.ThrowAsync<UnknownOffsetException>(() => fixture.ReadAsync(lost));
            var error = await Should.ThrowAsync<UnknownOffsetException>(() => fixture.ReadAsync(issued[49]));
            (await fixture.ReadAsync(issued[9])).Count.ShouldBe(60);
            issued.AddRange((await fixture.ReadAsync(error.ResumeOffset)).Select(found => found.Offset));
        }

        (issued.Count, issued.Distinct().Count()).ShouldBe((150, 150));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(7)]
    public async Task A_live_query_of_an_id_fails_when_the_id_is_erased(int newEvents)
    {
        await _fixture.WriteAsync("a", 1, 5);
        var router = new JournalRouter(new(new Dictionary<string, QuorumStore> { ["first"] = _fixture.Store }), TestEvents.Keys);
        await using var live = new JournalQueries(_fixture.Store, TestEvents.Keys, isLive: true).ByPersistenceIdAsync("a", 1, 7)
            .GetAsyncEnumerator();
        await live.MoveNextAsync();

        await new IdEraser(router, "a").EraseAsync(waitsForFiles: false, default);
        await _fixture.WriteAsync("a", 1, newEvents);

        (await Should.ThrowAsync<UnknownOffsetException>(() => live.MoveNextAsync().AsTask())).Message.ShouldContain("was erased");
    }

    [Fact]
    public async Task A_live_query_does_not_take_the_first_append_after_transactions_for_a_restore()
    {
        _fixture.Level = FeatureLevel.Appends - 1;
        await _fixture.WriteAsync("a", 1, 1);
        _fixture.BeforeRead = async query =>
        {
            if (_fixture.Level >= FeatureLevel.Appends || query.Span.IndexOf(TestEvents.Keys.Epoch.Span) < 0) return;
            _fixture.Level = FeatureLevel.Current;
            await _fixture.WriteAsync("a", 2, 1);
        };

        var pages = new JournalQueries(_fixture.Store, TestEvents.Keys, isLive: true).ByPersistenceIdAsync("a", 1, 2);

        (await pages.SelectMany(page => page).CountAsync()).ShouldBe(2);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_live_query_that_has_seen_lost_events_fails(bool isByTag)
    {
        await _fixture.WriteAsync("a", 1, 1);
        var backup = StateStream.Of(_fixture.Disk.Store);
        await _fixture.WriteAsync("a", 2, 1);
        var queries = new JournalQueries(_fixture.Store, TestEvents.Keys, isLive: true);
        await using var live = (isByTag ? queries.ByTagAsync("t", 0) : queries.ByPersistenceIdAsync("a", 1, 9)).GetAsyncEnumerator();
        await live.MoveNextAsync();
        _fixture.Disk.Import(backup);
        _fixture.ClusterId++;
        await _fixture.WriteAsync("a", 2, 1);
        await _fixture.WriteAsync("a", 3, 1);

        var error = await Should.ThrowAsync<UnknownOffsetException>(() => live.MoveNextAsync().AsTask());
        error.ResumeOffset.ShouldBe(isByTag ? (await _fixture.ReadAsync())[0].Offset : 0);
    }

    [Fact]
    public async Task Index_entries_without_events_do_not_count_from_the_end()
    {
        await _fixture.WriteAsync("a", 1, 20);
        await _fixture.Store.DeleteAsync(TestEvents.Keys.Record(KeyName.Of("a"), 20).Memory);

        (await _fixture.ReadAsync(await _fixture.Queries.Lookup.FindFromEndAsync("t", 2, default)))[0].Event.SequenceNr.ShouldBe(18);
    }

    [Fact]
    public async Task An_offset_of_another_journal_is_refused()
    {
        var other = new DiskJournalCluster(2) { Now = _fixture.Now + TimeSpan.FromMinutes(1) };
        await other.WriteAsync("a", 1, 1);
        await _fixture.WriteAsync("a", 1, 1);
        _fixture.Now += TimeSpan.FromHours(1);
        await _fixture.WriteAsync("a", 2, 1);

        foreach (var offset in new[] { 1234, (await other.ReadAsync())[0].Offset, (await _fixture.ReadAsync())[1].Offset + 1,
            long.MaxValue })
            (await Should.ThrowAsync<UnknownOffsetException>(() => _fixture.ReadAsync(offset)))
                .Message.ShouldContain($"the offset {offset}");
    }

    [Fact]
    public async Task Appends_and_transactions_share_one_order_and_few_epochs()
    {
        for (var i = 1; i <= 60; i++)
        {
            _fixture.Level = i % 3 != 1 ? FeatureLevel.Current : FeatureLevel.Appends - 1;
            await _fixture.WriteAsync("a", i, 1);
            if (i == 20) _fixture.Now += TimeSpan.FromMinutes(2);
            if (i is 30 or 40) _fixture.Disk.Fill(Epoch.MaxRevisions, valueBytes: 1);
        }

        var all = await _fixture.ReadAsync();
        all.Select(found => found.Event.SequenceNr).ShouldBe(Enumerable.Range(1, 60).Select(i => (long)i));
        foreach (var (i, found) in all.Index()) (await _fixture.ReadAsync(found.Offset)).Count.ShouldBe(59 - i);
        all.DistinctBy(found => Epoch.GetNumber(found.Offset)).Count().ShouldBeLessThan(10);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Full_and_sparse_epochs_are_read_in_order_and_from_the_end()
    {
        // A transaction keeps the later entries from being shared.
        List<string> ids = [];
        foreach (var batches in new[] { 1, 9, 1, 1 })
        {
            for (var i = 0; i < batches; i++)
            {
                ids.Add($"{99 - ids.Count}");
                _fixture.Level = ids.Count > 1 ? FeatureLevel.Current : FeatureLevel.Appends - 1;
                await _fixture.WriteAsync(ids[^1], 1, 500);
            }

            _fixture.Now += TimeSpan.FromSeconds(3);
        }

        var all = await _fixture.ReadAsync();
        all.Select(found => found.PersistenceId).SequenceEqual(ids.SelectMany(id => Enumerable.Repeat(id, 500))).ShouldBeTrue();
        foreach (var count in new[] { 1, 500, 1001, int.MaxValue })
            (await _fixture.ReadAsync(await _fixture.Queries.Lookup.FindFromEndAsync("t", count, default)))[0].Offset
                .ShouldBe(all.TakeLast(count).First().Offset);
    }
}
