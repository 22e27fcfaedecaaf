using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Journals.Slicing;

public sealed class GrowthTests
{
    private static readonly string[] s_ids = [.. Enumerable.Range(0, 24).Select(i => $"id-{i}")];

    private readonly FakeJournalClusters _fixture = DiskJournalCluster.CreateClusters();

    [Fact]
    [Trait("Length", "long")]
    public async Task Adding_a_cluster_can_stop_before_each_request_while_a_writer_and_a_projection_go_on()
    {
        for (var (limit, hasEnded) = (0, false); !hasEnded; limit++)
        {
            var fixture = DiskJournalCluster.CreateClusters();
            var running = fixture.Start();
            await running.WriteAllAsync(s_ids, 1);
            var seen = await running.QueryAsync();
            await fixture.AddAsync("b");
            await running.WriteAllAsync(s_ids, 2);
            var left = limit;
            fixture.OnRequest = endpoint => _ = left-- > 0 ? 0 : throw new QuorumException(QuorumError.Stopped, "the command was killed");

            var adding = fixture.AddAsync("c");
            await ((Task)adding).ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
            hasEnded = adding.IsCompletedSuccessfully;
            fixture.OnRequest = _ => { };
            foreach (var id in s_ids) await running.WriteAsync(id, 3);
            seen.AddRange(await fixture.Start().QueryAsync(seen[^1].OffsetText));
            var map = await fixture.AddAsync("c");
            await running.WriteAllAsync(s_ids, 4);
            seen.AddRange(await fixture.Start().QueryAsync(seen[^1].OffsetText));

            Enumerable.Range(0, 3).Select(cluster => map.GetSlicesOf(cluster).Count()).ShouldBe([341, 342, 341]);
            foreach (var id in s_ids)
            {
                (await fixture.Start().RecoverAsync(id)).ShouldBe([1, 2, 3, 4], $"stopped after {limit}");
                seen.Where(found => found.PersistenceId == id).Select(found => found.Event.SequenceNr).ShouldBe([1, 2, 3, 4]);
            }
        }
    }

    [Fact]
    public async Task Each_offset_resumes_exactly_also_for_a_part_of_the_slices()
    {
        await GrowWithEventsAsync();
        var process = _fixture.Start();
        var all = await process.QueryAsync();
        var half = SliceRange.ForWorker(1, 2);

        all.Count.ShouldBe(3 * s_ids.Length);
        foreach (var (i, found) in all.Index())
        {
            Names(await process.QueryAsync(found.OffsetText)).ShouldBe(Names(all.Skip(i + 1)));
            Names(await process.QueryAsync(found.OffsetText, half))
                .ShouldBe(Names(all.Skip(i + 1).Where(later => half.Contains(SliceRange.GetSlice(later.PersistenceId)))));
        }

        var narrow = (await process.QueryAsync(slices: half))[0].OffsetText;
        (await Should.ThrowAsync<ArgumentException>(() => process.QueryAsync(narrow))).Message.ShouldContain("would miss events");
        await Should.ThrowAsync<UnknownOffsetException>(() => process.QueryAsync("0-1023:0:0,0,0,0"));

        static IEnumerable<string> Names(IEnumerable<ActorQuorum.Journals.FoundEvent> events) =>
            events.Select(found => $"{found.PersistenceId} {found.Event.SequenceNr}").Order();
    }

    [Fact]
    public async Task The_other_queries_span_the_clusters()
    {
        await GrowWithEventsAsync();
        var queries = _fixture.Start().Queries;

        (await queries.PersistenceIdsAsync().SelectMany(page => page).ToListAsync()).ShouldBe(s_ids, ignoreOrder: true);
        (await queries.FromEndAsync("t", 30).SelectMany(page => page).CountAsync()).ShouldBe(30);
        (await queries.FromTimeAsync("t", 0).SelectMany(page => page).CountAsync()).ShouldBe(3 * s_ids.Length);
        (await queries.FromTimeAsync("t", long.MaxValue).SelectMany(page => page).CountAsync()).ShouldBe(0);
        foreach (var id in s_ids)
        {
            var events = await queries.ByPersistenceIdAsync(id, 2, 9).SelectMany(page => page).ToListAsync();
            events.Select(found => found.Offset).ShouldBe([2, 3]);
        }
    }

    [Fact]
    public async Task A_delete_crosses_the_seals_and_keeps_the_highest_number()
    {
        await GrowWithEventsAsync();
        var process = _fixture.Start();

        foreach (var id in s_ids) await process.DeleteAsync(id, 2);
        (await process.QueryAsync()).Select(found => found.Event.SequenceNr).ShouldBe(s_ids.Select(_ => 3L));
        foreach (var id in s_ids) await process.DeleteAsync(id, long.MaxValue);
        await _fixture.AddAsync("d");

        foreach (var id in s_ids) (await _fixture.Start().Reader.ReadHighestAsync(id, default)).ShouldBe(3);
        (await process.QueryAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_second_writer_and_one_that_is_ahead_are_refused_across_a_seal()
    {
        await _fixture.Start().WriteAsync(FakeJournalClusters.LateId, 1, count: 3);
        await _fixture.AddAsync("b");

        (await FailAsync(1)).ShouldStartWith("another writer has stored events up to sequence number 3");
        (await FailAsync(9)).ShouldStartWith("the journal ends at sequence number 3");

        async Task<string> FailAsync(long number) =>
            (await Should.ThrowAsync<QuorumException>(() => _fixture.Start().WriteAsync(FakeJournalClusters.LateId, number))).Message;
    }

    [Fact]
    public async Task A_relieved_cluster_takes_no_more_events_and_gets_no_slices_back()
    {
        var process = _fixture.Start();
        await process.WriteAllAsync(s_ids, 1);
        await _fixture.AddAsync("b", relieves: "first");
        var map = await _fixture.AddAsync("c");
        var revision = _fixture["first"].Revision;

        await process.WriteAllAsync(s_ids, 2);

        _fixture["first"].Revision.ShouldBe(revision);
        Enumerable.Range(0, 3).Select(cluster => map.GetSlicesOf(cluster).Count()).ShouldBe([0, 512, 512]);
    }

    [Fact]
    public async Task In_a_new_journal_no_slice_depends_on_another_cluster()
    {
        await _fixture.AddAsync("b");
        var map = await _fixture.AddAsync("c");

        Enumerable.Range(0, Slices.Count).ShouldAllBe(slice => map.GetOwnerHistory(slice).Count == 1);
    }

    [Fact]
    public async Task An_unfit_cluster_is_refused_before_anything_changes()
    {
        await _fixture.Start().WriteAsync("a", 1);
        await _fixture["used"].WriteAsync("other", 1, 1);
        var revision = _fixture["first"].Revision;

        (await FailAsync("used")).ShouldStartWith("cluster 'used' has data with the key prefix 'actorquorum'");
        (await FailAsync("a b")).ShouldStartWith("'a b' is not a valid cluster name");
        (await FailAsync("b", relieves: "nobody")).ShouldBe("the journal has no cluster 'nobody', only 'first'");
        _fixture["first"].Revision.ShouldBe(revision);

        await _fixture.AddAsync("b");
        _fixture["again"] = _fixture["b"];
        (await FailAsync("again")).ShouldContain("lead to cluster 'b'");

        async Task<string> FailAsync(string name, string? relieves = null) =>
            (await Should.ThrowAsync<QuorumException>(() => _fixture.AddAsync(name, relieves))).Message;
    }

    [Fact]
    public async Task An_erased_id_is_in_no_key_or_value_of_any_cluster_and_can_begin_again()
    {
        // This id is the last one in its shared index keys, which are named after it.
        var erased = FakeJournalClusters.LateId;
        string[] ids = ["a", "b", erased];
        await _fixture.Start().WriteAllAsync(ids, 1);
        await _fixture.AddAsync("b", relieves: "first");
        await _fixture.Start().WriteAllAsync(ids, 2);
        var before = await _fixture.Start().QueryAsync();

        var result = await new IdEraser(_fixture.Start().Router, erased).EraseAsync(waitsForFiles: false, default);

        (result.Events, string.Join(' ', result.Clusters)).ShouldBe((2, "first b"));
        foreach (var cluster in result.Clusters)
        {
            var entries = (await _fixture.Open(cluster).RangeAsync(StoreRange.StartingWith("akka"))).Entries;
            entries.ShouldNotContain(entry => System.Text.Encoding.Latin1.GetString(entry.Key.ToArray()).Contains(erased));
            entries.ShouldNotContain(entry => System.Text.Encoding.Latin1.GetString(entry.Value.ToArray()).Contains(erased));
        }

        (await _fixture.Start().QueryAsync()).Select(found => found.Offset)
            .ShouldBe(before.Where(found => found.PersistenceId != erased).Select(found => found.Offset));
        await _fixture.Start().DeleteAsync("b", 2);
        await _fixture.Start().WriteAsync(erased, 1);
        (await _fixture.Start().QueryAsync()).Select(found => found.PersistenceId).ShouldBe(["a", "a", erased]);
    }

    [Fact]
    public async Task An_id_with_a_damaged_record_is_erased_with_its_index_entries()
    {
        await _fixture.Start().WriteAllAsync(["a", "z"], 1);
        await _fixture.Open("first").PutAsync(TestEvents.Keys.Record(KeyName.Of("z"), 1).Memory, "damage");
        await _fixture.Open("first").PutAsync(TestEvents.Keys.Snapshot(KeyName.Of("z"), 1).Memory, "damage");

        await new IdEraser(_fixture.Start().Router, "z").EraseAsync(waitsForFiles: false, default);

        await _fixture.Start().WriteAsync("z", 1);
        (await _fixture.Start().QueryAsync()).Select(found => found.PersistenceId).ShouldBe(["a", "z"]);
    }

    [Fact]
    public async Task The_search_renames_a_shared_key_that_an_old_delete_has_left_with_the_name_of_any_id()
    {
        var process = _fixture.Start();
        await process.WriteAllAsync(["a", "z"], 1);
        var store = _fixture.Open("first");
        var index = StoreRange.StartingWith(TestEvents.Keys.AllIndex.Memory);
        var shared = (await store.RangeAsync(index)).Entries.Single();
        var entries = SharedIndexEntry.Decode(shared.Key.Span, shared.Value.Memory, epoch: 0, shared.CreateRevision);
        await store.PutAsync(shared.Key, SharedIndexEntry.Encode([entries[0]], new()));

        await new OrphanedIndexEntryEraser(process.Router.Topology!.Clusters[0], KeyName.Of("nobody")).EraseAsync(long.MaxValue, default);

        var renamed = (await store.RangeAsync(index)).Entries.Single();
        renamed.Key.Span[^(1 + sizeof(long))].ShouldBe((byte)'a');
        renamed.CreateRevision.ShouldBe(shared.CreateRevision);
    }

    private async Task GrowWithEventsAsync()
    {
        var process = _fixture.Start();
        await process.WriteAllAsync(s_ids, 1);
        await _fixture.AddAsync("b");
        await process.WriteAllAsync(s_ids, 2);
        await _fixture.AddAsync("c");
        await process.WriteAllAsync(s_ids, 3);
    }
}
