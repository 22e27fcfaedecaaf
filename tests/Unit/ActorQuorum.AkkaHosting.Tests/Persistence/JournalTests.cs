using Akka.Persistence;
using Akka.Persistence.Fsm;
using Akka.Persistence.Journal;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

public sealed class JournalTests(SharedNode shared) : PluginTestBase(shared)
{
    [Fact]
    public async Task A_replay_keeps_to_its_bounds_also_inside_an_atomic_write()
    {
        await Plugins.WriteAsync("a", 1, "e1");
        await Plugins.WriteAsync(Atomic("a", 2, "e2"), Atomic("a", 3, "e3"));
        await Plugins.WriteAsync("a", 4, "e4", "e5");
        const long All = long.MaxValue;
        (long From, long To, long Max, long[] Expected)[] cases =
        [
            (0, All, All, [1, 2, 3, 4, 5]), (3, All, All, [3, 4, 5]), (1, 4, All, [1, 2, 3, 4]), (1, All, 2, [1, 2]),
            (2, 3, All, [2, 3]), (2, 5, 3, [2, 3, 4]), (5, 5, All, [5]), (2, 4, 1, [2]), (2, 4, 0, []), (3, 2, All, []), (6, All, All, []),
        ];

        foreach (var (from, to, max, expected) in cases)
        {
            var replay = await Plugins.ReplayAsync("a", from, to, max);
            replay.SequenceNrs.ShouldBe(expected, $"from {from} to {to}, at most {max}");
            replay.Payloads.ShouldBe(expected.Select(number => $"e{number}"));
            replay.Highest.ShouldBe(5);
        }

        var unknown = await Plugins.ReplayAsync("b");
        (unknown.Events.Count, unknown.Highest).ShouldBe((0, 0));
    }

    [Fact]
    public async Task Events_keep_their_serializer_manifest_writer_and_timestamp()
    {
        var (inbox, before) = (new Inbox(Plugins.System), DateTime.UtcNow.Ticks);
        await Plugins.WriteAsync(
            new AtomicWrite(new Persistent(new Note("n"), 1, "a", "adapter-v3", writerGuid: "first")),
            new AtomicWrite(new Persistent(new Reply(inbox.Ref), 2, "a", writerGuid: "second")),
            Atomic("a", 3, new PersistentFSM.StateChangeEvent("open", TimeSpan.FromSeconds(3))));

        var events = (await Plugins.ReplayAsync("a")).Events;

        (events[0].Payload, events[0].Manifest, events[0].WriterGuid).ShouldBe((new Note("n"), "adapter-v3", "first"));
        (events[1].Payload, events[1].Manifest, events[1].WriterGuid).ShouldBe((new Reply(inbox.Ref), "", "second"));
        events[1].Timestamp.ShouldBeGreaterThan(before - TimeSpan.TicksPerMinute);
        events[2].Payload.ShouldBeOfType<PersistentFSM.StateChangeEvent>().StateIdentifier.ShouldBe("open");
    }

    [Fact]
    public async Task Deletes_free_events_and_index_entries_but_keep_the_highest_sequence_number()
    {
        await Plugins.WriteAsync("a", 1, new Tagged("e1", ["old", "both"]));
        await Plugins.WriteAsync("a", 2, new Tagged("e2", ["old", "both"]), "e3", new Tagged("e4", ["both"]));
        var offsets = (await Plugins.ToListAsync(Plugins.Queries.CurrentAllEvents(null))).Select(found => found.Offset).ToList();

        await Plugins.DeleteAsync("a", 2);

        (await Plugins.ReplayAsync("a")).SequenceNrs.ShouldBe([3, 4]);
        (await Plugins.GetKeyKindsAsync()).ShouldBe("aehntw");
        (await Plugins.ToListAsync(Plugins.Queries.CurrentAllEvents(null))).Select(found => found.Offset).ShouldBe(offsets[2..]);

        await Plugins.DeleteAsync("a", long.MaxValue);

        var replay = await Plugins.ReplayAsync("a");
        (replay.Events.Count, replay.Highest).ShouldBe((0, 4));
        (await Plugins.GetKeyKindsAsync()).ShouldBe("hnw");
        (await Plugins.FailToWriteAsync("a", 1, "again")).Message.ShouldContain("another writer");
        await Plugins.WriteAsync("a", 5, "e5");
        (await Plugins.ReplayAsync("a")).Payloads.ShouldBe(["e5"]);
    }

    [Fact]
    public async Task A_long_history_is_replayed_and_deleted_in_pages()
    {
        for (var i = 1; i <= 300; i++) await Plugins.WriteAsync("a", i, i);

        (await Plugins.ReplayAsync("a")).Payloads.ShouldBe(Enumerable.Range(1, 300).Cast<object>());
        await Plugins.DeleteAsync("a", 299);

        (await Plugins.GetKeyKindsAsync()).ShouldBe("aehnw");
    }

    [Fact]
    public async Task An_atomic_write_with_thousands_of_events_and_tags_takes_one_revision()
    {
        await Plugins.WriteAsync("a", 1, Enumerable.Range(1, 4000).Select(i => new Tagged(new Note($"{i}"), [$"t{i}"])).Cast<object>());

        var stored = await Shared.Store.RangeAsync(Stores.StoreRange.StartingWith(Plugins.Root), 10_000);
        stored.Entries.Select(entry => entry.ModRevision).Distinct().ShouldHaveSingleItem();
        (await Plugins.ReplayAsync("a")).Events.Count.ShouldBe(4000);
        (await Plugins.GetEventsAsync(Plugins.Queries.CurrentEventsByTag("t3999", null))).ShouldBe([new Note("3999")]);

        await Plugins.DeleteAsync("a", 3000);
        (await Plugins.GetKeyKindsAsync()).Count(kind => kind == 't').ShouldBe(1000);
        await Plugins.DeleteAsync("a", 4000);
        (await Plugins.GetKeyKindsAsync()).ShouldBe("hnw");
    }

    [Fact]
    public async Task A_batch_above_the_request_size_is_split_between_its_atomic_writes()
    {
        await Plugins.WriteAsync([.. Enumerable.Range(1, 4).Select(i => Atomic("a", i, new byte[600_000]))]);

        (await Plugins.ReplayAsync("a")).SequenceNrs.ShouldBe([1, 2, 3, 4]);
    }

    [Fact]
    public async Task Persistence_ids_and_tags_can_be_any_text()
    {
        string[] names =
        [
            "a", "ab", "a/", "a/b", "a\0", "\0", "", "\ud800", "\udc00", "\ufffd", "😀", new('x', 64), new('x', 65), new('x', 100_000),
            new string('x', 100_000) + "\ud800",
        ];

        foreach (var (i, name) in names.Index())
        {
            await Plugins.WriteAsync(name, 1, new Tagged(i, [name]));
            await Plugins.SaveAsync(name, 1, i);
        }

        foreach (var (i, name) in names.Index())
        {
            (await Plugins.ReplayAsync(name)).Payloads.ShouldBe([i]);
            (await Plugins.LoadAsync(name))!.Snapshot.ShouldBe(i);
            var found = (await Plugins.ToListAsync(Plugins.Queries.CurrentEventsByTag(name, null))).ShouldHaveSingleItem();
            (found.PersistenceId, found.Tags[0]).ShouldBe((name, name));
        }

        (await Plugins.ToListAsync(Plugins.Queries.CurrentPersistenceIds())).ShouldBe(names, ignoreOrder: true);
    }

    [Fact]
    public async Task A_journal_can_begin_above_the_first_sequence_number()
    {
        await Plugins.WriteAsync("a", 10, "e10");

        (await Plugins.ReplayAsync("a")).SequenceNrs.ShouldBe([10]);
        (await Plugins.ToListAsync(Plugins.Queries.CurrentPersistenceIds())).ShouldBe(["a"]);
    }

    [Fact]
    public async Task Only_the_bad_atomic_writes_of_a_batch_are_rejected()
    {
        var answers = await Plugins.TryWriteAsync(
            Atomic("a", 1, "e1"),
            Atomic("a", 2, "e2", new Note("bad")),
            Atomic("a", 4, "e4"),
            Atomic("a", 5, new byte[2 << 20]),
            Atomic("a", 6, new Tagged("e6", Enumerable.Range(0, 4001).Select(i => $"{i}"))));
        await Plugins.WriteAsync("a", 7, "e7");

        var causes = answers.Select(answer => (answer as WriteMessageRejected)?.Cause.Message).ToList();
        causes[1].ShouldNotBeNull().ShouldMatch("Cannot serialize event 3 of 'a'.*Note: the note is bad");
        causes[4].ShouldNotBeNull().ShouldContain("max-write-size is 1048576");
        causes[5].ShouldNotBeNull().ShouldContain("4001 different tags");
        (await Plugins.ReplayAsync("a")).Payloads.ShouldBe(["e1", "e4", "e7"]);
    }

    [Fact]
    public async Task An_unknown_serializer_fails_the_recovery_with_its_id()
    {
        await Plugins.WriteAsync("a", 1, new Note("n"));
        await Plugins.SaveAsync("a", 1, new Note("n"));
        await using var other = new PluginSystem(Shared.Store, Plugins.KeyPrefix);

        (await Should.ThrowAsync<Exception>(() => other.ReplayAsync("a"))).Message.ShouldContain("event 1 of 'a' with serializer -4711");
        (await other.AskSnapshotsAsync<LoadSnapshotFailed>(new LoadSnapshot("a", SnapshotSelectionCriteria.Latest, 9)))
            .Cause.Message.ShouldContain("snapshot 1 of 'a' with serializer -4711");
    }
}
