using System.Collections.Immutable;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Stores;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>Pins format 1. Never change these bytes: add a new format instead.</summary>
public sealed class StoredFormatTests(SharedNode shared) : PluginTestBase(shared)
{
    /// <summary>The kind of each key, the rest of the key, and the value.</summary>
    private static (char Kind, string Key, string Value)[] Written =>
    [
        ('a', "00000000 0161 0000000000000002", "01 00 01"),
        ('e', "0161 0000000000000002", "01 00 00 02  01 ac02 01 0177 016d 04 00 01 0174 026869  01 01 00 02796f"),
        ('h', "0161", "01 0000000000000002"),
        ('n', "0161", "01 0161"),
        ('s', "0161 7ffffffffffffffd", "01 ac02 01 04 00 026869 00"),
        ('t', "0174 00000000 0161 0000000000000002", "01 00 01"),
        ('w', "", "01"),
    ];

    private static (char Kind, string Key, string Value)[] Chunked =>
    [
        ('s', "0161 7ffffffffffffffc", "01 ac02 01 04 00 00 03 10 000102030405060708090a0b0c0d0e0f"),
        ('c', "000102030405060708090a0b0c0d0e0f 0000000000000000", "6269"),
        ('c', "000102030405060708090a0b0c0d0e0f 0000000000000001", "67"),
    ];

    [Fact]
    public async Task The_plugins_write_events_and_ids_with_the_documented_bytes()
    {
        await Plugins.WriteAsync(new AtomicWrite(ImmutableList.Create(Event(1, "hi"), Event(2, "yo"))));

        foreach (var (kind, key, value) in Written.Where(row => row.Kind is 'e' or 'n'))
            WithFixedTimes((await Shared.Store.GetAsync(GetKey(kind, key)))!).Span.ToArray().ShouldBe(Parse(value));

        static IPersistentRepresentation Event(int number, string text) =>
            new Persistent(new Tagged(Encoding.UTF8.GetBytes(text), ["t"]), number, "a", "m", writerGuid: "w");
    }

    [Fact]
    public void Unusual_names_have_the_documented_bytes()
    {
        KeyName.Of("\ud800").Span.ToArray().ShouldBe(Parse("03 ff d800"));
        KeyName.Of(new('x', 65)).Span.ToArray()
            .ShouldBe(Parse("ff 9537c5fdf120482f7d58d25e9ed583f52c02b4e304ea814db1633ad565aed7e9"));
    }

    [Fact]
    public void A_record_and_the_basis_of_a_snapshot_have_the_documented_bytes()
    {
        var writer = new StoredEvent(2, 0, "w", "", [], default).WriterHash;
        var record = new IdRecord(Head: 9, writer)
        {
            DeletedTo = 2, DeletedWriter = 1, NeedsSnapshot = true, ImportedTo = 4, SnapshotClusters = 5, Earlier = new(0, 3, 6, 7),
        };
        var bytes = Parse("01 0000000000000009 f20c3f36  02 00000001 01 04 05  01 03 00000006 07");
        var manifest = new SnapshotManifest(new(300, DateTimeKind.Utc), new(4, "", [])) { LastEvent = new(2, writer), Journal = "j" };

        record.Encode().ShouldBe(bytes);
        IdRecord.Decode([], bytes, createdAt: 0).ShouldBe(record);
        (IdRecord.None with { IsErasing = true }).Encode().ShouldBe(Parse("02 0000000000000000"));
        manifest.Encode().ToByteArray().ShouldBe(Parse("01 ac02 01 04 00 00 00  02 f20c3f36 016a 00"));
    }

    [Fact]
    public async Task ThePlugins_read_the_documented_bytes()
    {
        var revision = await PutAsync([.. Written, .. Chunked]);

        var replay = await Plugins.ReplayAsync("a");

        replay.Events.Select(next => (next.SequenceNr, Text(next.Payload), next.Timestamp, next.WriterGuid, next.Manifest))
            .ShouldBe([(1, "hi", 300, "w", "m"), (2, "yo", 301, "w", "m")]);
        (await Plugins.ToListAsync(Plugins.Queries.CurrentEventsByTag("t", null))).Select(found => ((Sequence)found.Offset).Value)
            .ShouldBe([Math.Min(revision, 1024) << 21, (Math.Min(revision, 1024) << 21) + 1]);
        Text((await Plugins.LoadAsync("a"))!.Snapshot).ShouldBe("big");
        Text((await Plugins.LoadAsync("a", to: 2))!.Snapshot).ShouldBe("hi");

        static string Text(object bytes) => Encoding.UTF8.GetString((byte[])bytes);
    }

    [Theory]
    [InlineData("02 00", "unknown format 2")]
    [InlineData("01 00 00 02  01 ac02 01 0177", "is damaged")]
    [InlineData("01 00 00 ffffffff07", "is damaged")]
    public async Task A_record_that_cannot_be_read_fails_the_recovery(string value, string problem)
    {
        await PutAsync([Written[2], Written[1] with { Value = value }]);

        (await Should.ThrowAsync<InvalidDataException>(() => Plugins.ReplayAsync("a"))).Message.ShouldContain(problem);
    }

    private static byte[] Parse(string hex) => Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal));

    private Bytes WithFixedTimes(StoreEntry entry)
    {
        if (entry.Key.Span[Plugins.Root.Length] != 'e') return entry.Value;
        var record = EventRecord.Decode(entry.ToMessage());
        var events = record.Events.Select((next, i) => next with { Timestamp = 300 + i });
        return (record with { Epoch = 0, Events = [.. events] }).WriteTo(new()).ToValue().Memory;
    }

    private byte[] GetKey(char kind, string rest) => [.. Encoding.UTF8.GetBytes(Plugins.Root + kind), .. Parse(rest)];

    private async Task<long> PutAsync((char Kind, string Key, string Value)[] rows)
    {
        var txn = new StoreTransaction();
        foreach (var (kind, key, value) in rows) txn = txn.Put(GetKey(kind, key), Parse(value));
        return (await Shared.Store.CommitAsync(txn)).Revision;
    }
}
