using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalLifecycle;

/// <summary>
/// Runs concurrent deletes of many, large or heavily tagged records. Each command must stay small enough for a full store, and the later
/// events must keep their offsets and tags.
/// </summary>
internal sealed class LargeDeleteProperties(Random random)
{
    private const string Id = "id";
    private const int EventsPerRecord = 3;
    private const int MaxEntries = 128;
    private const int MaxRecordBytes = 1 << 20;

    private readonly FakeJournal _site = new(random, random.Next(FeatureLevel.Appends - 1, FeatureLevel.Current)) { Keys = [new("j")] };

    [PropertyTest("journal-large-deletes", seeds: 1)]
    public static void Deletes_use_small_commands_and_spare_later_events(ulong seed) =>
        FakeJournal.Run(seed, rounds: 40, random => new LargeDeleteProperties(random).RunAsync());

    private static Task DeleteAsync(PluginProcess process, int to) =>
        new IdDeleter(process.Journal, Id, actor: null).DeleteAsync(to, mayExceed: null, default);

    private async Task RunAsync()
    {
        var isLarge = random.OneIn(6);
        if (isLarge) _site.Upgrade(FeatureLevel.Current);
        var (records, tags, payloadBytes) = isLarge ? random.Pick((40, 1, 0), (2, 50, 0), (4, 1, 120_000)) : (random.Next(1, 3), 1, 0);
        var process = _site.Connect();
        for (var record = 0; record < records; record++) await WriteAsync(process, record * EventsPerRecord, tags, payloadBytes);
        var head = records * EventsPerRecord;
        var before = await process.QueryAsync();
        _site.OnCommand = (_, command) => RequireSmall(command, EventsPerRecord * payloadBytes);

        var to = head - random.Next(EventsPerRecord + 1);
        await DeleteAsync(_site.Connect(isLarge ? null : _site.Overtake(DeleteOtherAsync, within: 16)), to);
        (await process.QueryAsync()).Select(found => found.Offset).ShouldBe(before.Skip(to).Select(found => found.Offset));
        _site.List("e").Sum(entry => EventRecord.Decode(entry).Events.Count).ShouldBe(head - to);
        _site.List("t").Count.ShouldBe((head - to) * tags);
        var recovery = await IdRecovery.BeginAsync(process.Journal, new(Id), default);
        for (var number = to + 1; number <= head; number++) (await recovery.FindOffsetAsync(number)).ShouldBe(before[number - 1].Offset);

        Task DeleteOtherAsync()
        {
            var other = head - random.Next(EventsPerRecord);
            to = Math.Max(to, other);
            return DeleteAsync(process, other);
        }
    }

    private static Task WriteAsync(PluginProcess process, int head, int tags, int payloadBytes)
    {
        var write = new RecordWrite(Id, head, default);
        for (var number = head + 1; number <= head + EventsPerRecord; number++)
        {
            string[] names = [.. Enumerable.Range(number * tags, tags).Select(tag => $"{tag}")];
            write.Add([new(number, Timestamp: 0, "writer", "", names, new(0, "", new byte[payloadBytes]))], sizeBytes: 0);
        }

        return process.Writer.WriteAsync(write);
    }

    private static void RequireSmall(ReadOnlyMemory<byte> command, int recordBytes)
    {
        Command.TryDecode(command, out var kind, out var request).ShouldBeTrue();
        if (kind != CommandKind.ChangeJournal || JournalChange.Read(request)!.Step is not DeleteEventsStep { Batch.Entries: var entries })
            return;
        entries.Count.ShouldBeLessThanOrEqualTo(MaxEntries);
        (entries.Count(entry => entry.Tag.Span.IsEmpty) * recordBytes).ShouldBeLessThanOrEqualTo(MaxRecordBytes);
    }
}
