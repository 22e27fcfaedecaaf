using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalState;

/// <summary>Generates the requests of a journal. Each field either fits the stored state, or is a near miss.</summary>
internal sealed class JournalSteps(Random random, BareJournal journal)
{
    private static readonly string[] s_ids = ["a", "b", "g", "h", new('x', 70)];

    private readonly string _busyId = random.Pick(s_ids);

    /// <summary>The version of the map, from 0, that the senders know.</summary>
    private int _known = random.Next(6);

    public required IReadOnlyList<JournalMap> Maps { get; init; }

    /// <summary>The Raft cluster. A restore changes it.</summary>
    public long RaftId { get; set; } = 1;

    private SliceAssignment? Share => journal.Read(BareJournal.Keys.Share, stored => SliceAssignment.Decode(default, stored.Value.Span));

    /// <summary>Returns all versions of a map that grows to three clusters.</summary>
    public static List<JournalMap> CreateMaps()
    {
        List<JournalMap> maps = [JournalMap.Create(new(1, "first", ""))];
        for (var id = 2; id <= 3; id++)
        {
            maps.Add(maps[^1].Plan(new(id, $"c{id}", ""), drainedCluster: null));
            for (var source = 1; source < id; source++) maps.Add(maps[^1].SealNext(leavesData: true));
        }

        return maps;
    }

    public string PickId() => random.OneIn(5) ? random.Pick(s_ids) : _busyId;

    public PackedWriter PickJoin()
    {
        var owner = Maps[random.OneIn(3) ? ^1 : _known].GetOwner(Slices.Of(KeyName.Of(_busyId)));
        return new MapChange(BareJournal.Keys, MapStep.Join, 1 + owner, Maps[_known]).Encode();
    }

    /// <summary>The map moves on after a settlement, so the cluster can own slices that are not settled.</summary>
    public IEnumerable<(CommandKind Kind, PackedWriter Request)> PickGrowth()
    {
        if (Share is not { } share) yield break;
        yield return Wrap(new SettleSlicesStep(share.Version, RaftId));
        if (random.OneIn(3)) RaftId++;
        yield return (CommandKind.MapJournal, new MapChange(BareJournal.Keys, MapStep.Seal, share.Id, Maps[_known]).Encode());
        yield return (CommandKind.MapJournal, new MapChange(BareJournal.Keys, MapStep.Update, share.Id, Maps[^1]).Encode());
    }

    public (CommandKind Kind, PackedWriter Request) Generate() => random.Next(Share is { } share && share.RaftId != RaftId ? 60 : 36) switch
    {
        < 11 => (CommandKind.Append, PickAppend()),
        < 13 => (CommandKind.DeleteEvents, PickBatch(KeyName.Of(PickId())).Encode()),
        13 => (CommandKind.TrimEvents, PickTrim(KeyName.Of(PickId())).Encode()),
        14 when random.OneIn(2) => (CommandKind.NoteDelete, new DeleteMarker(PickKeys(), KeyName.Of(PickId()), 1, 2).Encode()),
        14 => (CommandKind.PurgeJournal, new JournalPurge(PickKeys(), random.Next(-1, 2)).Encode()),
        < 32 => Wrap(PickStep(PickId())),
        32 or > 50 => Wrap(new DetachRestoredClusterStep(Near(Share?.Id ?? 1, 4), random.Next(1, 4), PickMap())),
        _ => (CommandKind.MapJournal, new MapChange(PickKeys(), (MapStep)random.Next(6), Near(Share?.Id ?? 1, 5), PickMap()).Encode()),
    };

    private (CommandKind, PackedWriter) Wrap(IJournalStep step) =>
        (CommandKind.ChangeJournal, new JournalChange(PickKeys(), Near(Share?.Id ?? 0, 30), step).Encode());

    private long Near(long number, int oneIn = 8) => random.OneIn(oneIn) ? number + random.Pick(-1, 1) : number;

    private PersistenceKeys PickKeys() => random.OneIn(25) ? new(random.Pick("", "j/", "k.-_9", new('k', 65))) : BareJournal.Keys;

    private IdRecord ReadRecord(KeyName id) => journal.Read(BareJournal.Keys.Head(id), IdRecord.Decode) ?? IdRecord.None;

    private JournalMap PickMap()
    {
        _known = (int)Math.Clamp(Near((Share?.Version - 1) ?? _known, 2), 0, Maps.Count - 1);
        var map = Maps[_known];
        return random.Next(30) switch
        {
            < 3 => map.WithClusters(map.Clusters.Select(cluster => cluster with { Id = 4 - cluster.Id })),
            3 => map.WithEndpoints(0, new('e', 2048 + random.Next(2))),
            _ => map,
        };
    }

    private IJournalStep PickStep(string name)
    {
        var id = KeyName.Of(name);
        var stored = ReadRecord(id);
        return random.Next(25) switch
        {
            0 => new BeginErasureStep(id, random.OneIn(2)),
            1 or 2 => new SettleSlicesStep(Near(Share?.Version ?? 1, 3), Near(RaftId, 3)),
            < 11 => new StoreIdRecordStep(name, id, PickRecord(), IsImport: random.OneIn(4)),
            < 16 => new ReleaseDependenciesStep(id, Near(stored.CreatedAt))
            {
                SnapshotUnneededAt = Near(stored.DeletedTo, 2), HasNoEarlierEvents = random.OneIn(2), EmptiedClusters = random.Next(4),
            },
            _ => new DeleteEventsStep(id, Near(stored.CreatedAt), random.OneIn(6) ? DeleteEventsStep.Erasing : PickEnd(stored))
            {
                Writer = random.Next(3), RequiresOwnership = random.OneIn(2), NeedsSnapshot = random.OneIn(2), ChecksSnapshot =
                    random.OneIn(3),
                Batch = random.OneIn(3) ? PickBatch(id) : null, Trim = random.OneIn(4) ? PickTrim(id) : null,
            },
        };
    }

    private long PickEnd(IdRecord stored) => Near(random.Pick(stored.Head, stored.DeletedTo), 3);

    private IdRecord PickRecord() => new(random.Next(3), random.Next(3))
    {
        IsErasing = random.OneIn(15), DeletedTo = random.Pick(0, 0, 1, 2), DeletedWriter = random.Next(3), NeedsSnapshot = random.OneIn(2),
        IsSnapshotColocated = random.OneIn(2), ImportedTo = random.Pick(0, 0, 3), SnapshotClusters = random.Pick(0, 0, 1, 2),
        Earlier = random.OneIn(3) ? null : new(random.OneIn(10) ? random.Pick(-2, -1, 63, 64) : 0, random.Next(3), 1, 2),
    };

    private DeletedEntry PickEntry(KeyName id)
    {
        var records = journal.Scan(BareJournal.Keys.Records(id, 0));
        if (records.Count == 0) return new(default, 0, Near(1), 1);
        var record = random.OneIn(2) ? records[^1] : random.Pick(records);
        var epoch = journal.Read(record.Key, stored => new Epoch((int)new PackedReader(stored).Number(), 0))?.Number ?? 0;
        var tag = random.OneIn(30) ? new(new byte[] { 3 }) : random.Pick(default, default, KeyName.Of("t"));
        return new(tag, epoch, Near(record.CreateRevision), Near(PersistenceKeys.GetSequenceNr(record.Key)));
    }

    private DeleteBatch PickBatch(KeyName id) => new(PickKeys(), id, random.OneIn(150)
        ? [.. Enumerable.Repeat(PickEntry(id), 4096 + random.Next(2))]
        : [.. random.Few(3, () => PickEntry(id))]);

    private RecordTrim PickTrim(KeyName id)
    {
        var last = PickEntry(id).LastSequenceNr;
        return new(PickKeys(), id, last, last - random.Pick(0, 1, 1, 2, 3));
    }

    private PackedWriter PickAppend()
    {
        var level = random.OneIn(4) ? random.Next(FeatureLevel.Appends, FeatureLevel.IdRecords + 1) : journal.Store.Level;
        var shareId = random.OneIn(20) ? random.Pick<long?>(null, 1) : Share?.Id;
        var count = random.OneIn(40) ? 18 : random.Pick(1, 1, 2, 3);

        // The sharing is added to the flags, so -4 removes the flag of a strict append.
        var sharing = (IndexPacking)(random.OneIn(25) ? random.Pick(-4, 3) : random.Next(3));
        var request = OldJournalPlugin.BeginAppend(PickKeys(), count, sharing, level, shareId);
        Dictionary<string, IdRecord> heads = [];
        for (var i = 0; i < count; i++)
        {
            var id = count > 3 ? $"{i}" : PickId();
            var head = heads.GetValueOrDefault(id) ?? ReadRecord(KeyName.Of(id));
            var isOdd = random.OneIn(6 * count);
            var known = isOdd ? random.Next(-3, 2) : head == IdRecord.None ? random.Pick(0, random.Next(3)) : Near(head.Head);
            var events = random.Next(isOdd ? 0 : 1, 4);
            heads[id] = new(isOdd ? Near(known + events, 2) : known + events, random.Next(3));
            var tags = isOdd ? random.Few(2, () => "t") : random.Pick<string[]>([], ["t"], ["u", "t"]);
            var value = BareJournal.EncodeEvents(id, known + 1, events);
            if (isOdd && random.OneIn(5)) value[1] = 1;
            AppendBatch.Write(request, KeyName.Of(id), known, heads[id].Head, tags, value);
            if (shareId is not null) request.Number(random.Pick(0, 1, 1));
            if (level >= FeatureLevel.IdRecords)
                AppendBatch.WriteFingerprints(request, heads[id].Writer, random.Pick<int?>(null, head.Writer, head.Writer, 1));
        }

        return request;
    }
}
