using ActorQuorum.AkkaHosting.Persistence.Copying;
using ActorQuorum.Proofs.Loads;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>A copy changes no stored byte, or says which event it cannot keep.</summary>
[Collection(nameof(SharedNode))]
public sealed class JournalCopyByteTests(SharedNode shared) : IDisposable
{
    private static readonly PersistencePlugins s_quorum = PersistencePlugins.Quorum();
    private static readonly PersistencePlugins s_memory = new("akka.persistence.journal.inmem", null, null);
    private readonly SqlJournal _old = new("old");
    private readonly SqlJournal _new = new("new");

    public static TheoryData<int> Seeds => MoveSeeds.All;

    private JournalCopyOptions In => new() { From = _old.Ids, To = s_quorum, PersistenceIds = ["a"] };

    public void Dispose()
    {
        _old.Dispose();
        _new.Dispose();
    }

    [Theory]
    [Trait("Length", "long")]
    [MemberData(nameof(Seeds))]
    public async Task Any_rows_return_unchanged_from_the_quorum_however_often_the_copies_stop(int seed)
    {
        var random = new Random(seed);
        var shape = LoadShape.CreateRandom((ulong)seed, new(RequestBytes: 200_000, MinDiskBytes: 1, MaxDiskBytes: 2));
        string[] ids = [.. shape.Writers.Select((_, writer) => $"{writer}".PadRight(Math.Min(shape.KeyBytes, 200), 'é'))];
        await using var plugins = Start();
        await FillAsync(plugins, ids, shape, random);

        await CopyAsync(new() { From = _old.Ids, To = s_quorum, PersistenceIds = ids, AcceptedLosses = JournalCopyLosses.DeletedEvents });
        await CopyAsync(new() { From = s_quorum, To = _new.Ids, PersistenceIds = ids, AcceptedLosses = JournalCopyLosses.DeletedEvents });

        _new.ReadRows().ShouldBe(_old.ReadRows());

        async Task CopyAsync(JournalCopyOptions options)
        {
            for (var stops = random.Next(3); stops > 0; stops--)
            {
                using var stop = new CancellationTokenSource(random.Next(600));
                var error = await Record.ExceptionAsync(() => JournalCopy.RunAsync(plugins.System, options, stop.Token));
                if (error is not (null or OperationCanceledException)) throw error;
            }

            await JournalCopy.RunAsync(plugins.System, options);
            var again = await JournalCopy.RunAsync(plugins.System, options);
            (again.CopiedEvents, again.CopiedSnapshots, again.VerifiedIds).ShouldBe((0, 0, ids.Length));
        }
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData("manifest = 'note-v1'", "manifest of event 1")]
    [InlineData("identifier = 1", "the serializer ID of event 1")]
    public async Task The_verification_sees_more_than_the_payload(string change, string difference)
    {
        await using var plugins = Start();
        await plugins.WriteAsync("a", 1, new Note("one"), new Note("two"));
        await JournalCopy.RunAsync(plugins.System, In);

        _old.Run($"update journal set {change} where sequence_number = 1");

        (await Should.ThrowAsync<InvalidDataException>(JournalCopy.RunAsync(plugins.System, In))).Message.ShouldContain(difference);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task An_event_that_is_too_large_is_named_and_can_be_skipped()
    {
        await using var plugins = Start();
        await plugins.WriteAsync("a", 1, "one", new byte[2 << 20], "three", "four");
        await plugins.SaveAsync("a", 1, "kept");
        await plugins.SaveAsync("a", 3, "unwanted");
        (await Should.ThrowAsync<QuorumException>(JournalCopy.RunAsync(plugins.System, In)))
            .Message.ShouldMatch("event 2 of 'a'.*max-write-size.*Skip");
        JournalItem[] skipped = [new("a", 2), new("a", 4), new("a", 3, IsSnapshot: true)];

        var counts = await JournalCopy.RunAsync(
            plugins.System, new() { From = _old.Ids, To = s_quorum, PersistenceIds = [], Skip = [.. skipped, new("a", 9)] });

        counts.Skipped.ShouldBe(skipped);
        counts.ToString().ShouldContain("event 2 of 'a', event 4 of 'a'");
        plugins.Ids = s_quorum;
        (await plugins.ReplayAsync("a")).SequenceNrs.ShouldBe([1, 3]);
        (await plugins.LoadAsync("a"))!.Snapshot.ShouldBe("kept");
    }

    [Theory]
    [InlineData("journal set identifier = null, manifest = 'Gone, Gone'", "Cannot read event 2 of 'a'")]
    [InlineData("snapshot set serializer_id = null, manifest = 'Gone, Gone'", "Cannot read snapshot 2 of 'a'")]
    public async Task A_row_with_neither_a_serializer_id_nor_a_known_class_is_named(string change, string message)
    {
        await using var plugins = Start();
        await plugins.WriteAsync("a", 1, "one", "two", "three");
        await plugins.SaveAsync("a", 2, "superseded");
        await plugins.SaveAsync("a", 3, "newest");
        _old.Run($"update {change} where sequence_number = 2");

        (await Should.ThrowAsync<InvalidDataException>(JournalCopy.RunAsync(plugins.System, In))).Message.ShouldContain(message);
    }

    [Fact]
    public async Task A_copy_of_objects_finds_a_field_that_the_serializer_drops()
    {
        await using var plugins = new PluginSystem(shared.Store) { Ids = s_memory };
        await plugins.WriteAsync("a", 1, new Note("plain"), new Dictionary<string, int[]> { ["x"] = [1], ["y"] = [2] });
        await plugins.WriteAsync("b", 1, new Hiding().With("secret"));

        (await CopyAsync(plugins, s_memory, JournalCopyLosses.Tags)).VerifiedEvents.ShouldBe(2);
        var lossy = CopyAsync(plugins, s_memory, JournalCopyLosses.Tags, id: "b");
        (await Should.ThrowAsync<InvalidDataException>(lossy)).Message.ShouldMatch("event 1 of 'b'.*Hiding.*Skip");
    }

    [Fact]
    public void A_comparison_of_objects_sees_the_own_fields_of_a_collection()
    {
        ObjectComparison.AreSame(new Cart("ann") { 1 }, new Cart("ann") { 1 }).ShouldBeTrue();
        ObjectComparison.AreSame(new Cart("ann") { 1 }, new Cart("") { 1 }).ShouldBeFalse();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task An_id_whose_deleted_events_no_snapshot_replaces_fails_the_copy_unless_that_is_accepted()
    {
        await using var plugins = Start();
        await plugins.WriteAsync("a", 1, "one", "two", "three");
        await plugins.DeleteAsync("a", 2);
        (await Should.ThrowAsync<InvalidDataException>(JournalCopy.RunAsync(plugins.System, In))).Message.ShouldMatch("'a'.*DeletedEvents");
        await Should.ThrowAsync<InvalidDataException>(CopyAsync(plugins, _old.Ids, JournalCopyLosses.Tags));
        (await CopyAsync(plugins, _old.Ids, JournalCopyLosses.DeletedEvents)).IncompleteIds.ShouldBe(1);

        await plugins.SaveAsync("a", 2, "state");

        (await JournalCopy.RunAsync(plugins.System, In)).IncompleteIds.ShouldBe(0);
    }

    [Fact]
    public async Task A_first_event_that_is_skipped_needs_no_further_consent()
    {
        await using var plugins = Start();
        await plugins.WriteAsync("a", 1, "one", "two");
        var options = new JournalCopyOptions { From = _old.Ids, To = s_quorum, PersistenceIds = [], Skip = [new("a", 1)] };

        (await JournalCopy.RunAsync(plugins.System, options)).IncompleteIds.ShouldBe(1);
    }

    [Fact]
    public async Task A_source_that_reports_no_tags_fails_before_the_first_write_unless_that_is_accepted()
    {
        await using var plugins = Start();
        var withoutTags = _old.Ids with { ReadJournal = null };
        (await CopyAsync(plugins, withoutTags, JournalCopyLosses.None)).VerifiedEvents.ShouldBe(0);
        await plugins.WriteAsync("a", 1, new Tagged("one", ["red"]));

        (await Should.ThrowAsync<InvalidDataException>(CopyAsync(plugins, withoutTags, JournalCopyLosses.DeletedEvents)))
            .Message.ShouldMatch("no tags.*JournalCopyLosses.Tags");

        var counts = await CopyAsync(plugins, withoutTags, JournalCopyLosses.Tags);
        (counts.CopiedEvents, counts.TaggedEvents).ShouldBe((1, 0));
    }

    [Fact]
    public async Task An_unknown_read_journal_is_trusted_once_it_reports_a_tag()
    {
        await using var plugins = Start($"unknown.class = \"{typeof(UnknownReadJournal).AssemblyQualifiedName}\"");
        var source = _old.Ids with { ReadJournal = "unknown" };
        await plugins.WriteAsync("a", 1, "one");
        (await Should.ThrowAsync<InvalidDataException>(CopyAsync(plugins, source, JournalCopyLosses.None)))
            .Message.ShouldStartWith("unknown reports no tags");

        await plugins.WriteAsync("a", 2, new Tagged("two", ["red"]));

        (await CopyAsync(plugins, source, JournalCopyLosses.None)).TaggedEvents.ShouldBe(1);
    }

    [Fact]
    public async Task A_plugin_of_the_wrong_kind_is_named()
    {
        await using var plugins = Start();
        var swapped = new PersistencePlugins(_old.Ids.SnapshotStore!, _old.Ids.Journal, _old.Ids.ReadJournal);

        (await Should.ThrowAsync<ArgumentException>(JournalCopy.RunAsync(plugins.System, new() { From = swapped, To = s_quorum })))
            .Message.ShouldMatch("From.Journal .* another kind");
    }

    [Fact]
    public async Task Events_of_a_writer_that_has_returned_are_copied()
    {
        await using var plugins = Start();
        await plugins.WriteAsync("a", 1, "one", "two", "three", "four");
        _old.Run("update journal set writer_uuid = case sequence_number when 2 then 'B' when 4 then 'C' else 'A' end");

        (await JournalCopy.RunAsync(plugins.System, In)).VerifiedEvents.ShouldBe(4);
    }

    /// <summary>The plugins for Redis and MongoDB store and read their data this way.</summary>
    [Fact]
    public async Task A_payload_in_one_of_Akkas_wrappers_keeps_its_bytes()
    {
        await using var plugins = Start();
        Akka.Persistence.Persistence.Instance.Apply(plugins.System);
        var own = ((ExtendedActorSystem)plugins.System).Serialization;
        var bytes = RawPayloadSystem.Start((ExtendedActorSystem)plugins.System, sides: [], extraSerializerIds: []);
        object[] wrappers = [new Persistent(new Note("one"), 1, "a"), new Akka.Persistence.Serialization.Snapshot(new Note("state"))];

        var read = Array.ConvertAll(wrappers, wrapper =>
            bytes.Serialization.Deserialize(own.Serialize(wrapper), own.FindSerializerFor(wrapper).Identifier, wrapper.GetType()));

        bytes.Serialization.Serialize(read[0].ShouldBeOfType<Persistent>().Payload.ShouldBeAssignableTo<StoredPayload>())
            .ShouldBe(own.Serialize(new Note("one")));
        read[1].ShouldBeOfType<Akka.Persistence.Serialization.Snapshot>().Data.ShouldBeAssignableTo<StoredPayload>();
        bytes.Serialization.Serialize(read[1]).ShouldBe(own.Serialize(wrappers[1]));
        await bytes.Terminate();
    }

    [Theory]
    [InlineData("query.journal.old.write-plugin = \"\"", "Set akka.persistence.query.journal.old.write-plugin")]
    [InlineData("snapshot-store.old.class = \"Missing, Missing\"", "From.SnapshotStore is")]
    public async Task A_wrong_setting_is_named_before_the_copy_begins(string setting, string message)
    {
        await using var plugins = Start($"akka.persistence.{setting}");

        (await Should.ThrowAsync<ArgumentException>(JournalCopy.RunAsync(plugins.System, In))).Message.ShouldContain(message);
    }

    [Fact]
    public async Task The_second_actor_system_starts_no_extension_of_the_first()
    {
        await using var plugins = Start($"akka.extensions = [\"{typeof(Counted).AssemblyQualifiedName}\"]");

        await JournalCopy.RunAsync(plugins.System, In);

        Counted.Starts.ShouldBe(1);
    }

    private static Task<JournalCopyProgress> CopyAsync(
        PluginSystem plugins, PersistencePlugins from, JournalCopyLosses accepted, string id = "a") =>
        JournalCopy.RunAsync(plugins.System, new() { From = from, To = s_quorum, PersistenceIds = [id], AcceptedLosses = accepted });

    private PluginSystem Start(string settings = "") =>
        new(shared.Store, settings: NoteSerializer.Settings + settings, more: _old.Config.WithFallback(_new.Config)) { Ids = _old.Ids };

    /// <summary>The rows then get bytes that no serializer of the program would write, or could read.</summary>
    private async Task FillAsync(PluginSystem plugins, string[] ids, LoadShape shape, Random random)
    {
        var highest = new long[ids.Length];
        var eventsPerWrite = Math.Min(shape.PutsPerRequest, 1 + (100_000 / shape.ValueBytes));
        for (var write = 0; write < ids.Length + 6; write++)
        {
            var at = write < ids.Length ? write : random.Next(ids.Length);
            var events = Enumerable.Range(0, eventsPerWrite).Select(object (i) => i % 3 == 0 ? new Tagged(i, [$"t{write % 2}", "all"]) : i);
            var first = highest[at] + 1 + (random.Next(5) / 4);
            await plugins.WriteAsync(ids[at], first, events);
            highest[at] = first + eventsPerWrite - 1;
            if (random.Next(3) == 0 || write == 0) await plugins.SaveAsync(ids[at], highest[at], write);
            if (random.Next(5) == 0) await plugins.DeleteAsync(ids[at], highest[at] - random.Next(2));
        }

        var serializer = $"case (sequence_number + {random.Next(4)}) % 4 when 0 then 1 when 1 then -4711 when 2 then 6 else 90210 end";
        var manifest = "case sequence_number % 3 when 0 then '' when 1 then 'note-v1' else 'Gone.Type, Gone, Version=1.0.0.0' end";
        _old.Run($"update journal set identifier = {serializer}, manifest = {manifest}, message = randomblob({shape.ValueBytes})");
        _old.Run($"update snapshot set serializer_id = {serializer}, manifest = {manifest}, snapshot = randomblob({3 * shape.ValueBytes})");
    }

    /// <summary>Forwards to the SQL source's read journal, under a type that the copy does not know.</summary>
    internal sealed class UnknownReadJournal(ExtendedActorSystem system) : IReadJournalProvider, ICurrentEventsByPersistenceIdQuery
    {
        public IReadJournal GetReadJournal() => this;

        public Source<EventEnvelope, Akka.NotUsed> CurrentEventsByPersistenceId(
            string persistenceId, long fromSequenceNr, long toSequenceNr) =>
            system.ReadJournalFor<ICurrentEventsByPersistenceIdQuery>("akka.persistence.query.journal.old")
                .CurrentEventsByPersistenceId(persistenceId, fromSequenceNr, toSequenceNr);
    }

    internal sealed class Cart(string owner) : List<int>
    {
        public string Owner => owner;
    }

    internal sealed class Hiding
    {
        private string? _secret;

        public Hiding With(string secret)
        {
            _secret = secret;
            return this;
        }

        public override string ToString() => $"{_secret}";
    }

    internal sealed class Counted : ExtensionIdProvider<Counted>, IExtension
    {
        public static int Starts { get; private set; }

        public override Counted CreateExtension(ExtendedActorSystem system)
        {
            Starts++;
            return this;
        }
    }
}
