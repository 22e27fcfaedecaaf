using ActorQuorum.AkkaHosting.Persistence.Copying;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

public sealed class QueryTests(SharedNode shared) : PluginTestBase(shared)
{
    private QuorumReadJournal Queries => Plugins.Queries;

    [Fact]
    public async Task Current_events_of_an_id_keep_to_their_bounds_and_omit_deleted_ones()
    {
        await Plugins.WriteAsync("a", 1, "e1", "e2", "e3");
        await Plugins.WriteAsync("ab", 1, "other");

        var all = await Plugins.ToListAsync(Queries.CurrentEventsByPersistenceId("a", 0, long.MaxValue));

        all.Select(found => (found.PersistenceId, found.SequenceNr, ((Sequence)found.Offset).Value, found.Event, found.Timestamp > 0))
            .ShouldBe([("a", 1, 1, "e1", true), ("a", 2, 2, "e2", true), ("a", 3, 3, "e3", true)]);
        (await Plugins.GetEventsAsync(Queries.CurrentEventsByPersistenceId("a", 2, 2))).ShouldBe(["e2"]);
        foreach (var (id, from, to) in new[] { ("a", 0, 0), ("a", 4, 9), ("a", 3, 2), ("none", 0, 9), ("none", 0, 0) })
            (await Plugins.GetEventsAsync(Queries.CurrentEventsByPersistenceId(id, from, to))).ShouldBeEmpty();
        await Plugins.DeleteAsync("a", 2);
        (await Plugins.GetEventsAsync(Queries.CurrentEventsByPersistenceId("a", 0, long.MaxValue))).ShouldBe(["e3"]);
        await Plugins.DeleteAsync("a", 3);
        (await Plugins.GetEventsAsync(Queries.CurrentEventsByPersistenceId("a", 0, long.MaxValue))).ShouldBeEmpty();
    }

    [Fact]
    public async Task Current_queries_do_not_return_what_is_stored_after_they_began()
    {
        for (var i = 1; i <= 150; i++) await Plugins.WriteAsync(Atomic("a", i, Red(i)));
        await Task.WhenAll(Enumerable.Range(1, 400).Select(i => Plugins.WriteAsync($"{i:d3}", 1, i)));
        var byId = Plugins.Start(Queries.CurrentEventsByPersistenceId("a", 0, 999));
        var byTag = Plugins.Start(Queries.CurrentEventsByTag("red", null));
        var (all, ids) = (Plugins.Start(Queries.CurrentAllEvents(Offset.NoOffset())), Plugins.Start(Queries.CurrentPersistenceIds()));
        await Task.WhenAll(byId.NextAsync(), byTag.NextAsync(), all.NextAsync(), ids.NextAsync());

        await Plugins.WriteAsync("a", 151, Red(151));
        await Plugins.WriteAsync("zzzz", 1, Red(0));

        (await byId.RestAsync()).Select(found => found.Event).ShouldBe(Enumerable.Range(2, 149).Cast<object>());
        (await byTag.RestAsync()).Select(found => found.Event).ShouldBe(Enumerable.Range(2, 149).Cast<object>());
        (await all.RestAsync()).Count.ShouldBe(549);
        (await ids.RestAsync()).Count.ShouldBe(400);
    }

    [Fact]
    public async Task A_query_resumes_after_any_offset_also_inside_an_atomic_write()
    {
        (await Plugins.GetEventsAsync(Queries.CurrentAllEvents(null))).ShouldBeEmpty();
        await Plugins.WriteAsync("b", 1, Red(1), 2, new Tagged(3, ["red", "blue"]));
        await Plugins.WriteAsync("a", 1, Red(4));
        await Plugins.WriteAsync("b", 4, 5, Red(6));

        var all = await Plugins.ToListAsync(Queries.CurrentAllEvents(null));

        all.Select(found => found.Event).ShouldBe([1, 2, 3, 4, 5, 6]);
        all[2].Tags.ShouldBe(["blue", "red"]);
        foreach (var (i, found) in all.Index())
        {
            (await Plugins.GetEventsAsync(Queries.CurrentAllEvents(found.Offset))).ShouldBe(all.Skip(i + 1).Select(next => next.Event));
            (await Plugins.GetEventsAsync(Queries.CurrentEventsByTag("red", found.Offset)))
                .ShouldBe(all.Skip(i + 1).Where(next => next.Tags.Contains("red")).Select(next => next.Event));
        }

        (await Plugins.GetEventsAsync(Queries.CurrentEventsByTag("re", null))).ShouldBeEmpty();
        Should.Throw<ArgumentException>(() => Queries.AllEvents(Offset.TimeBasedUuid(Guid.NewGuid())));
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Events_of_two_processes_arrive_once_and_in_order()
    {
        await using var other = new PluginSystem(Shared.Store, Plugins.KeyPrefix, NoteSerializer.Settings);
        var live = Plugins.Start(Queries.EventsByTag("red", null));
        for (var sequenceNr = 1; sequenceNr <= 16; sequenceNr++)
        {
            await Task.WhenAll(Enumerable.Range(0, 100).Select(
                i => (i % 2 == 0 ? Plugins : other).WriteAsync($"{i}", sequenceNr, Red(new Note("n")))));
        }

        var all = await Plugins.ToListAsync(Queries.CurrentAllEvents(null));

        all.Select(found => found.SequenceNr).ShouldBe(Enumerable.Range(0, 1600).Select(i => 1L + (i / 100)));
        all.DistinctBy(found => (found.PersistenceId, found.SequenceNr)).Count().ShouldBe(1600);
        long[] offsets = [.. all.Select(found => ((Sequence)found.Offset).Value)];
        offsets.ShouldBe(offsets.Distinct().Order());
        foreach (var expected in all) (await live.NextAsync()).Offset.ShouldBe(expected.Offset);
        foreach (var i in new[] { 0, 199, 1300, 1599 })
            (await Plugins.ToListAsync(Queries.CurrentEventsByTag("red", all[i].Offset))).Count.ShouldBe(1599 - i);
    }

    [Fact]
    public async Task Live_queries_return_stored_and_then_new_elements()
    {
        await Plugins.WriteAsync("a", 1, Red(1), Red(2));
        var first = (await Plugins.ToListAsync(Queries.CurrentAllEvents(null)))[0].Offset;
        var (byId, ids) = (Plugins.Start(Queries.EventsByPersistenceId("a", 2, 4)), Plugins.Start(Queries.PersistenceIds()));
        var (byTag, all) = (Plugins.Start(Queries.EventsByTag("red", first)), Plugins.Start(Queries.AllEvents(first)));
        foreach (var query in new[] { byId, byTag, all }) (await query.NextAsync()).Event.ShouldBe(2);
        (await ids.NextAsync()).ShouldBe("a");

        await Plugins.WriteAsync("a", 3, 3);
        await Plugins.WriteAsync("a", 4, Red(4), 5);
        await Plugins.WriteAsync("b", 1, 6);

        (await byId.RestAsync()).Select(found => found.Event).ShouldBe([3, 4]);
        (await byTag.NextAsync()).Event.ShouldBe(4);
        for (var i = 3; i <= 6; i++) (await all.NextAsync()).Event.ShouldBe(i);
        (await ids.NextAsync()).ShouldBe("b");
    }

    [Fact]
    public async Task Live_queries_survive_compaction_and_failed_reads_and_close_their_watches()
    {
        var node = new InterceptedNode(Shared.Node);
        var compacted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.OnWatch = () => compacted.Task;
        await using var reader = new PluginSystem(node.Store, Plugins.KeyPrefix);
        await Plugins.WriteAsync("0", 1, 0);
        var byId = reader.Start(reader.Queries.EventsByPersistenceId("a", 0, 9));
        var byTag = reader.Start(reader.Queries.EventsByTag("red", null));
        var ids = reader.Start(reader.Queries.PersistenceIds());
        (await ids.NextAsync()).ShouldBe("0");
        await Eventually.ShouldBeAsync(() => node.OpenWatches == 4, "the queries wait, and share a watch of the map");

        await Plugins.WriteAsync("a", 1, Red(1));
        var revision = await Shared.Store.PutAsync("unrelated", "");
        await Shared.Node.ProposeAsync(Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = revision }));
        var reads = 0;
        node.OnRead = () =>
        {
            if (Interlocked.Increment(ref reads) <= 3) throw new QuorumException(QuorumError.NoLeader, "no leader");
        };
        compacted.SetResult();

        (await byId.NextAsync()).Event.ShouldBe(1);
        (await byTag.NextAsync()).Event.ShouldBe(1);
        (await ids.NextAsync()).ShouldBe("a");
        await Eventually.ShouldBeAsync(() => node.OpenWatches == 4, "the queries wait again");
        byId.Cancel();
        byTag.Cancel();
        ids.Cancel();
        await Eventually.ShouldBeAsync(() => node.OpenWatches == 0, "the watches are closed");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_query_reads_only_a_few_pages_ahead_of_its_consumer()
    {
        await Task.WhenAll(Enumerable.Range(1, 500).Select(i => Plugins.WriteAsync($"{i}", 1, i)));
        var (node, reads) = (new InterceptedNode(Shared.Node), 0);
        node.OnRead = () => Interlocked.Increment(ref reads);
        await using var reader = new PluginSystem(node.Store, Plugins.KeyPrefix);
        var slow = reader.Start(reader.Queries.CurrentAllEvents(null));

        await slow.NextAsync();
        (await Plugins.GetEventsAsync(Queries.CurrentAllEvents(null))).Length.ShouldBe(500);

        Volatile.Read(ref reads).ShouldBeLessThan(100);
        (await slow.RestAsync()).Count.ShouldBe(499);
    }

    [Fact]
    public async Task A_query_can_begin_at_a_count_from_the_end_or_at_a_time()
    {
        // The time of the examples in RFC 9562.
        var time = new DateTime(2022, 2, 22, 19, 22, 22).Ticks;
        await Plugins.WriteAsync([.. new[] { time - 1, time, time - 9, time + 1 }.Select((ticks, i) =>
            new AtomicWrite(new TimedEvent(new Persistent(i == 2 ? i : Red(i), i + 1, "a", timestamp: ticks))))]);

        (await Plugins.GetEventsAsync(Queries.CurrentEventsByTag("red", Offset.FromEnd(2)))).ShouldBe([1, 3]);
        (await Plugins.GetEventsAsync(Queries.AllEvents(Offset.FromEnd(2)).Take(2))).ShouldBe([2, 3]);
        foreach (var uuid in new[] { "c232ab00-9414-11ec-b3c8-9f6bdeced846", "017f22e2-79b0-7cc3-98c4-dc0c0c07398f" })
            (await Plugins.GetEventsAsync(Queries.CurrentAllEvents(Offset.TimeBasedUuid(new(uuid))))).ShouldBe([1, 2, 3]);
    }

    [Fact]
    public async Task An_unreadable_event_is_named_and_can_be_skipped()
    {
        await Plugins.WriteAsync("a", 1, 1, new Note("n"), 3);
        var offset = ((Sequence)(await Plugins.ToListAsync(Queries.CurrentAllEvents(null)))[1].Offset).Value;
        await using var other = new PluginSystem(Shared.Store, Plugins.KeyPrefix);

        foreach (var read in new Task[] { other.ToListAsync(other.Queries.CurrentAllEvents(null)), other.ReplayAsync("a") })
        {
            var error = await Should.ThrowAsync<UnreadableEventException>(read);
            (error.PersistenceId, error.SequenceNr, error.Offset).ShouldBe(("a", 2, offset));
            error.Message.ShouldContain($"Event 2 of 'a' at offset {offset}");
        }

        (await other.GetEventsAsync(other.Queries.SkipUnreadable(error => error.Offset == offset).CurrentAllEvents(null))).ShouldBe([1, 3]);
        await Should.ThrowAsync<UnknownOffsetException>(Plugins.ToListAsync(Queries.AllEvents(Offset.Sequence(offset + 2))));
    }

    private static Tagged Red(object payload) => new(payload, ["red"]);
}
