using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Platform;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalLifecycle;

/// <summary>
/// Sends appends of each format that are close to their limits, or meet a corrupt record. A malformed append changes nothing, a corrupt
/// record rejects only its own persistence ID, and readers get all other events in the order of the appends.
/// </summary>
internal sealed class AppendLimitProperties(Random random)
{
    private const int MaxRecords = 512;
    private const int MaxKeys = 4096;
    private const int KeysPerRecord = 4;

    private readonly FakeJournal _site = new(random);
    private readonly List<int> _stored = [];
    private int _serial;

    private PersistenceKeys Keys => _site.Keys[0];

    [PropertyTest("journal-append-limits", seeds: 2)]
    public static void Exactly_the_valid_appends_are_stored_in_order(ulong seed) =>
        FakeJournal.Run(seed, rounds: 10, random => new AppendLimitProperties(random).RunAsync());

    private async Task RunAsync()
    {
        for (var step = 0; step < 10; step++)
        {
            if (random.OneIn(5)) _site.Restore("first", _site["first"].SaveBackup());
            var microseconds = ((long)random.Next(1, 2 + (2 * step)) << Epoch.PositionBits) - random.Next(100);
            _site["first"].Now = new DateTimeOffset(2020, 1, 1, 0, 0, 0, TimeSpan.Zero).AddMicroseconds(microseconds);
            await AppendAsync();
        }

        var found = await _site.Connect().QueryAsync();
        found.Select(next => ListActor.GetSerial(next.Event)).ShouldBe(_stored);
        for (var i = 1; i < found.Count; i++) found[i].Offset.ShouldBeGreaterThan(found[i - 1].Offset);
        var ids = await new MultiClusterQueries(_site.Connect().Journal, IsLive: false).PersistenceIdsAsync().ListAsync();
        ids.Order(StringComparer.Ordinal).ShouldBe(_stored.Select(serial => $"{serial}").Order(StringComparer.Ordinal));
    }

    private async Task AppendAsync()
    {
        var count = random.OneIn(8) ? MaxRecords + random.Next(2) : random.Next(1, 6);
        var tagCount = random.OneIn(8) ? MaxKeys - (KeysPerRecord * count) + random.Next(2) : random.Next(3);
        var tags = Enumerable.Range(0, tagCount).Select(tag => $"{tag}").ToList();
        if (random.OneIn(6)) tags.Add("0");
        var known = random.OneIn(10) ? 1 : 0;
        var form = random.Next(FeatureLevel.Appends, FeatureLevel.IdRecords + 1);
        var serials = Enumerable.Range(0, count).Select(_ => ++_serial).ToList();
        var damaged = random.OneIn(3) ? random.Pick(serials) : 0;
        if (damaged != 0) await DamageHeadAsync(KeyName.Of($"{damaged}"));

        var request = OldJournalPlugin.BeginAppend(Keys, count, random.Pick(Enum.GetValues<IndexPacking>()), form);
        var tagged = random.Pick(serials);
        var late = random.OneIn(2) ? random.Pick(serials) : 0;
        foreach (var serial in serials)
        {
            var skipped = serial == late ? random.Pick(1, 2, 1000) : 0;
            var record = new EventRecord(0, "", [ListActor.ToEvent(skipped + 1, serial, "writer")]).WriteTo(new()).ToValue();
            AppendBatch.Write(request, KeyName.Of($"{serial}"), skipped + known, skipped + 1, serial == tagged ? tags : [], record.Span);
            if (form == FeatureLevel.IdRecords) AppendBatch.WriteFingerprints(request, writer: 1, knownWriter: null);
        }

        var before = _site.Revisions;
        var result = _site["first"].Propose(Command.Encode(CommandKind.Append, request.Written, Caller.Process));
        var fits = count <= MaxRecords && (KeysPerRecord * count) + tags.Count <= MaxKeys;
        result.IsSuccess.ShouldBe(fits && known == 0 && tags.Distinct().Count() == tags.Count);
        if (!result.IsSuccess)
        {
            _site.Revisions.ShouldBe(before);
            return;
        }

        var accepted = serials.FindAll(serial => serial != damaged && (serial != late || form < FeatureLevel.StrictAppends));
        result.Payload.ToArray().Select(answer => (AppendResult)answer)
            .ShouldBe(serials.Select(serial => accepted.Contains(serial) ? AppendResult.Stored : AppendResult.Conflict));
        _stored.AddRange(accepted);
    }

    private async Task DamageHeadAsync(KeyName id)
    {
        byte[] value = random.OneIn(4) ? [7, .. new byte[8]] : [PackedWriter.Format, .. new byte[random.Pick(0, 7, 9, 11, 128)]];
        await _site.Open("first").CommitAsync(new TxnRequest { Success = { Txn.Put(Keys.Head(id), Txn.Wrap(value)) } }, default);
    }
}
