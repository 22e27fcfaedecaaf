using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// Event records and query positions survive encoding, and an event mark agrees with the history that a record summarizes.
/// </summary>
internal static class EventEncodingProperties
{
    [PropertyTest("event-encodings", seeds: 1)]
    public static void Event_records_and_positions_round_trip(ulong seed)
    {
        var random = new Random((int)seed);
        for (var round = 0; round < 600; round++)
        {
            CheckRecord(random);
            CheckPosition(random);
            CheckMark(random);
            CheckConflict(random);
        }
    }

    private static void CheckRecord(Random random)
    {
        var number = 0;
        var events = random.Few(4, () => new StoredEvent(
            number += random.Next(1, 3), random.Next(), Text(), Text(), [Text()], new(Text().Length, Text(), [(byte)number])));
        var surplus = new byte[random.Pick(0, 0, 1)];
        var value = ByteString.CopyFrom([.. new EventRecord(Epoch: 1, "", events).WriteTo(new()).Written, .. surplus]);
        var read = EventRecord.TryDecode(new() { Value = value }, out _);
        (read is null).ShouldBe(events.Length == 0 || surplus.Length > 0);
        read?.Events.Select(Describe).ShouldBe(events.Select(Describe));

        string Text() => random.OneIn(6) ? "rare" : "usual";

        static string Describe(StoredEvent next) => $"{next} {next.Tags[0]} {next.Payload.Bytes[0]}";
    }

    private static void CheckPosition(Random random)
    {
        int[] borders = [0, 5, 700, 1023, 1024];
        var first = random.Pick(borders);
        var last = random.Pick(borders);
        string[] parts = [$"{first}", $"{last}", $"{random.Next()}", $"{random.NextInt64()}", $"{random.Next(2)}"];
        var isSpoiled = random.OneIn(3);
        if (isSpoiled) parts[random.Next(parts.Length)] = random.Pick("", "x", "-1", "1:1", "99999999999999999999");
        var text = $"{parts[0]}-{parts[1]}:{parts[2]}:{parts[3]},{parts[4]}";
        var position = JournalPosition.Parse(text);
        (position?.ToString()).ShouldBe(isSpoiled || first > last || last == 1024 ? null : text);
        if (position is null) return;
        var wanted = SliceRange.ForWorker(random.Next(3), 3);
        (Record.Exception(() => position.For(wanted)) is ArgumentException).ShouldBe(wanted.First < first || wanted.Last > last);
    }

    /// <summary>A record knows the writers of up to three events. Zero stands for a writer that an earlier release has left out.</summary>
    private static void CheckMark(Random random)
    {
        int[] writers = [0, .. random.Few(5, () => random.Next(3))];
        var head = writers.Length - 1;
        var deleted = random.Next(writers.Length);
        var moved = random.Next(writers.Length);
        var record = new IdRecord(head, writers[head])
        {
            DeletedTo = deleted, DeletedWriter = writers[deleted], Earlier = new(Cluster: 0, moved, writers[moved]),
        };
        for (var number = 0; number <= head; number++)
        {
            var writer = random.Next(3);
            var answer = new EventFingerprint(number, writer).IsIn(record);
            if (writer == 0 || number < deleted) answer.ShouldBe(true, "nothing can contradict it");
            else if (number == deleted) answer.ShouldBe(writers[number] == 0 || writers[number] == writer);
            else if (writers[number] != writer) answer.ShouldBeNull("only the event can tell");
            else if (number == head || number == moved) answer.ShouldBe(true);
            else answer.ShouldNotBe(false);
        }

        new EventFingerprint(head + 1, random.Next(3)).IsIn(record).ShouldBe(false);
        var own = ListActor.ToEvent(head, 0, "own");
        var rival = own with { WriterGuid = "rival" };
        var stored = random.Pick(own, rival, rival with { SequenceNr = head + 1 }, StoredEvent.CreateCorrupt(head, new()));
        new EventFingerprint(head, own.WriterHash).Contradicts(stored).ShouldBe(stored == rival);
    }

    /// <summary>The causes of a rejected write have different remedies.</summary>
    private static void CheckConflict(Random random)
    {
        var known = new IdRecord(random.Next(1, 99), Writer: 1);
        var (stored, cause) = random.Pick(
            (known with { IsErasing = true }, "being erased"), (known with { Head = known.Head - 1 }, "a gap"),
            (known with { Head = known.Head + 1 }, "Run one actor"), (known with { Writer = 2 }, "other events"));
        RecordErrors.Unexpected(stored, known.Head).Message.ShouldContain(cause);
    }
}
