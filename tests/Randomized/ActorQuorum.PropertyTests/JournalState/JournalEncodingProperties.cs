using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.Tests.Models;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.JournalState;

/// <summary>
/// The values that a journal stores survive encoding, malformed values are rejected, and a growing cluster map stays balanced.
/// </summary>
internal sealed class JournalEncodingProperties(Random random)
{
    [PropertyTest("journal-encodings", seeds: 1)]
    public static void Journal_values_round_trip_and_malformed_ones_are_rejected(ulong seed)
    {
        var test = new JournalEncodingProperties(new((int)seed));
        for (var step = 0; step < 400; step++)
        {
            test.CheckRecord();
            test.CheckEarlierEvents();
            test.CheckOffsets();
            test.CheckMapFormat();
            test.CheckStamps();
            test.CheckSharedEntry();
            if (step < 30) test.CheckAppend();
            if (step < 6) test.GrowMap();
        }
    }

    private void CheckRecord()
    {
        var record = new IdRecord(random.Next(3), random.Next(2))
        {
            ImportedTo = random.Next(2), SnapshotClusters = random.Next(2), Earlier = random.OneIn(2) ? null : new(random.Next(-1, 64), 1),
        };
        for (var left = random.Next(3); left > 0; left--) record = record.Delete(random.Next(3), 1, random.OneIn(2), random.OneIn(2));
        IdRecord.Decode(default, record.Encode(), createdAt: 0).ShouldBe(record);
    }

    /// <summary>Each difference must show, unless one side does not know the field.</summary>
    private void CheckEarlierEvents()
    {
        var record = new IdRecord(5, random.Pick(0, 7)) { CreatedAt = 3 };
        var earlier = new EarlierEvents(0, 5, random.Pick(0, 7), random.Pick(0, 3));
        var (found, isSame) = random.Pick(
            (record, true), (record with { IsErasing = true }, false), (record with { Head = random.Pick(4, 6) }, false),
            (record with { Writer = 8 }, earlier.Writer == 0), (record with { CreatedAt = 4 }, earlier.CreatedAt == 0));
        earlier.Matches(found).ShouldBe(isSame);
    }

    /// <summary>Each era has two epochs. A restore has lost the epoch after them.</summary>
    private void CheckOffsets()
    {
        var issued = new IssuedOffsets(1, []);
        for (var epoch = 1; epoch < 10; epoch += 3)
        {
            var mark = issued.ChooseMarker((ulong)random.Next(1021, 1025));
            issued.Eras.Select(era => era.Marker).ShouldNotContain(mark);
            var next = new OffsetEra(mark, Epoch.ToOffset(epoch, mark, 5), Epoch.ToOffset(epoch + 1, mark, 5), random.OneIn(2));
            issued = issued with { Eras = issued.Eras.Add(next) };
        }

        var lastWrite = new PackedWriter().Number(issued.Last).Number(0);
        var stored = IssuedOffsets.Decode(BareJournal.Keys, issued.EncodeEras(), lastWrite.Written, 1, Epoch.First);
        var (own, first, last, hasUnmarked) = random.Pick(issued.Eras.ToList());
        var (offset, isIssued) = random.Pick(
            (0L, true), (first, true), (last, true), (first - 1, false), (last + 1, false),
            (Epoch.ToOffset(Epoch.GetNumber(last), random.Pick(0, 1024), 0), hasUnmarked),
            (Epoch.ToOffset(Epoch.GetNumber(own < 1500 ? first : last), 1500, 0), false));
        (stored.Contains(offset), stored.FindEndOfEra(last + 1), stored.FindEndOfEra(first - 1)).ShouldBe((isIssued, last, 0));
    }

    /// <summary>A map with one flaw must be rejected.</summary>
    private void CheckMapFormat()
    {
        var flaw = random.Pick("", "version", "empty", "many", "name", "endpoints", "owner", "back", "slice", "sealed", "tail");
        var clusters = flaw switch { "empty" => 0, "many" => 65, _ => random.Pick(3, 64) };
        var map = new PackedWriter().Number(flaw == "version" ? 0 : 1).Number(clusters);
        for (var id = 0; id < clusters; id++)
            map.FixedNumber(id).Text(flaw == "name" ? "a b" : "a").Text(new('e', id > 0 ? 0 : flaw == "endpoints" ? 2049 : 2048));
        map.Number(Math.Min(clusters, 1));
        var slice = flaw == "slice" ? random.Pick(-1, 1024) : random.Next(1024);
        if (clusters > 0) map.Number(flaw == "owner" ? 1 : 0).Number(flaw == "back" ? 0 : 2).Number(1).Number(1).Number(slice);
        map.Number(flaw == "sealed" ? 2 : 0);
        if (flaw == "tail") map.Number(0);
        var error = Record.Exception(() => JournalMap.Decode(default, map.Written));
        (error?.GetType()).ShouldBe(flaw.Length == 0 ? null : typeof(InvalidDataException), flaw);
    }

    /// <summary>The leader stamps a command before anything has checked it.</summary>
    private void CheckStamps()
    {
        var command = Command.Encode(CommandKind.ChangeJournal, new byte[20], default)[..random.Next(23)];
        var stamped = random.OneIn(2)
            ? AppendBatch.Stamp(command, 1, DateTimeOffset.UnixEpoch)
            : JournalChange.StampAvailableBytes(command, 1);
        stamped.Span.SequenceEqual(command.Span).ShouldBe(command.Length <= Command.PrefixBytes + 16);
    }

    private void CheckSharedEntry()
    {
        var id = random.Pick("a", "\u00e9", "\U0001F600");
        var index = BareJournal.Keys.AllIndex;
        var key = SharedIndexEntry.GetKey(index, 1, 2, KeyName.Of(id), 3);
        var named = random.Pick<ByteString>(ByteString.CopyFrom(key), BareJournal.Keys.IndexKey(null, 1, KeyName.Of(id), 3));
        SharedIndexEntry.ReadName(index, new() { Key = named }).Id.Text.ShouldBe(id);
        new PackedReader(default, new PackedWriter().Text(id).Written).Text().ShouldBe(id);

        var one = SharedIndexEntry.Encode([new(KeyName.Of(id), 3, 4, 2)], new());
        var count = random.Next(18);
        byte[] value = [one[0], .. Enumerable.Range(0, count).SelectMany(_ => one.Skip(1))];
        var error = Record.Exception(() => SharedIndexEntry.Decode(key, value, 1, 2).Count.ShouldBe(count));
        (error?.GetType()).ShouldBe(count is > 0 and <= 16 ? null : typeof(InvalidDataException));
    }

    private void CheckAppend()
    {
        var excess = random.Next(2);
        var (records, tags, events) = random.Pick((512 + excess, 0, 1), (2, 2044 + excess, 1), (2, 0, (1 << 19) + excess));
        var level = random.OneIn(3) ? random.Pick(FeatureLevel.Appends, FeatureLevel.StrictAppends) : FeatureLevel.IdRecords;
        var known = level == FeatureLevel.IdRecords ? random.Pick<int?>(null, 1, 2) : null;
        var request = OldJournalPlugin.BeginAppend(BareJournal.Keys, records, IndexPacking.Auto, level);
        var value = new PackedWriter().Number(0).Text("").Number(events).Bytes(new byte[events]);
        for (var id = 0; id < records; id++)
        {
            AppendBatch.Write(request, KeyName.Of($"{id}"), 0, 1, [.. Enumerable.Range(0, tags).Select(tag => $"{tag}")], value.Written);
            if (level == FeatureLevel.IdRecords) AppendBatch.WriteFingerprints(request, 1, known);
        }

        var batch = AppendBatch.Read(request.ToValue().Memory);
        (batch is null, AppendApplier.GetLevel(request.Written)).ShouldBe((excess > 0, level));
        batch?.Records[0].KnownWriter.ShouldBe(known);
    }

    /// <summary>The clusters that take writes keep even shares, and a chain names exactly those that can have events.</summary>
    private void GrowMap()
    {
        var map = JournalMap.Create(new(0, "first", ""));
        var chains = Enumerable.Range(0, Slices.Count).Select(_ => new Stack<int>([0])).ToList();
        List<int> active = [0];
        for (var added = 1; added < 6; added++)
        {
            var relieved = random.Pick<int?>(null, null, random.Pick(active));
            active = [.. active.Where(cluster => cluster != relieved), added];
            map = map.Plan(new(added, $"c{added}", ""), relieved);
            while (map.NextMove is { } move)
            {
                var leavesData = !random.OneIn(3);
                map = JournalMap.Decode(default, map.SealNext(leavesData).Encode());
                foreach (var slice in move.Slices)
                {
                    if (!leavesData) chains[slice].Pop();
                    chains[slice].Push(added);
                }
            }

            foreach (var (slice, chain) in chains.Index()) Check.Equal<IEnumerable<int>>(chain, map.GetOwnerHistory(slice), slice);
            var shares = active.ConvertAll(cluster => map.GetSlicesOf(cluster).Count());
            (shares.Sum(), shares.Max() - shares.Min() <= 1).ShouldBe((Slices.Count, true));
        }
    }
}
