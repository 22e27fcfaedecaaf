using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Platform;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>
/// After a random history, sends journal commands that have one outdated or malformed field. No such command may change a key.
/// </summary>
internal sealed class InvalidCommandProperties(Random random)
{
    private readonly IdHistory _history = new(random, FeatureLevel.Current);

    private FakeJournal Site => _history.Site;

    private PersistenceKeys Keys => Site.Keys[0];

    [PropertyTest("journal-invalid-commands", seeds: 2)]
    public static void An_outdated_or_malformed_command_changes_nothing(ulong seed) =>
        FakeJournal.Run(seed, rounds: 12, random => new InvalidCommandProperties(random).RunAsync());

    private Task RunAsync() => _history.RunAsync(async () =>
    {
        await _history.WriteAsync();
        await Site.GrowAsync();
        for (var steps = random.Next(4); steps > 0; steps--) await _history.DoAsync(_history.TrimAsync, Site.GrowAsync);
        await _history.SettleAsync();
        await _history.WriteAsync();
        var place = await IdLocation.FindAsync(Site.Connect().Journal, KeyName.Of(_history.Id), isUrgent: false, default);
        SendOutdated(place);
        SendMisdirected(place);
        SendMaps(place.Topology.Map!, place.Cluster.MapEntry);
        SendMalformed(place);
        await _history.StartAsync();
        await place.Cluster.ChangeAsync(new BeginErasureStep(place.Id, RequiresOwnership: true), default);
        Send(place.Cluster.MapEntry, new DeleteEventsStep(place.Id, place.Record.CreatedAt, To: 0));
        Send(place.Cluster.MapEntry, new StoreIdRecordStep(_history.Id, place.Id, place.Record, IsImport: true));
    });

    private void SendOutdated(IdLocation place)
    {
        var (topology, cluster, id, record) = place;
        var otherIncarnation = record.CreatedAt + random.Pick(-1, 1);
        var raftId = (long)Site[cluster.Name].ClusterId;
        IJournalStep[] refused =
        [
            new DeleteEventsStep(id, otherIncarnation, random.NextInt64(record.Head + 1)),
            new DeleteEventsStep(id, record.CreatedAt, record.Head + 1),
            new DeleteEventsStep(id, record.CreatedAt, DeleteEventsStep.Erasing),
            new DeleteEventsStep(id, record.CreatedAt, record.Head) { NeedsSnapshot = true, ChecksSnapshot = true },
            new DeleteEventsStep(KeyName.Of("unknown"), CreatedAt: 0, To: 0),
            new ReleaseDependenciesStep(id, otherIncarnation) { SnapshotUnneededAt = record.DeletedTo, EmptiedClusters = -1 },
            new StoreIdRecordStep(_history.Id, id, new(Head: 1, Writer: 1), IsImport: true),
            new SettleSlicesStep(topology.Version + random.Pick(-1, 1), raftId),
            new SettleSlicesStep(topology.Version, raftId + 1),
        ];
        foreach (var step in refused) Send(cluster.MapEntry, step).Payload.Span[0].ShouldNotBe((byte)ChangeResult.Done);
        Send(cluster.MapEntry, new BeginErasureStep(KeyName.Of("unknown"), RequiresOwnership: false));
        Send(cluster.MapEntry, new ReleaseDependenciesStep(id, record.CreatedAt)
        {
            SnapshotUnneededAt = record.DeletedTo + random.Pick(-1, 1), HasNoEarlierEvents = record.Earlier?.Head > record.DeletedTo,
        });
    }

    private void SendMisdirected(IdLocation place)
    {
        var (topology, client, id, record) = place;
        var other = random.Pick(topology.Clusters.Remove(client)).MapEntry;
        Site.Restore("copy", Site[client.Name].SaveBackup());
        var copy = client.MapEntry with { Name = "copy" };
        IJournalStep[] forOwner =
        [
            new DeleteEventsStep(id, record.CreatedAt, record.Head) { RequiresOwnership = true }, new ReleaseDependenciesStep(
                id, record.CreatedAt),
            new BeginErasureStep(id, RequiresOwnership: true), new StoreIdRecordStep(_history.Id, id, record, IsImport: random.OneIn(2)),
        ];
        foreach (var step in forOwner)
        {
            Send(other, step).Payload.Span[0].ShouldBe((byte)ChangeResult.OtherCluster);
            Send(random.Pick(copy, client.MapEntry with { Id = random.Pick(0, other.Id) }), step).IsSuccess.ShouldBeFalse();
        }

        var separate = topology.Map!.WithClusters(topology.Map.Clusters.Select(cluster => cluster with { Id = cluster.Id + 1 }));
        var forOther = new DetachRestoredClusterStep(other.Id, random.Pick(copy.Id, copy.Id + 1), separate);
        Send(copy, forOther).Payload.Span[0].ShouldBe((byte)ChangeResult.Outdated);
        Send(copy, new DetachRestoredClusterStep(copy.Id, copy.Id + 1, separate.SkipVersions(1)));
    }

    private void SendMaps(JournalMap map, JournalCluster own)
    {
        var newer = map.SkipVersions(random.Next(1, 3));
        var planned = map.Plan(new(Id: 1, "next", ""), drainedCluster: null);
        var foreign = newer.WithClusters(map.Clusters.SetItem(0, map.Clusters[0] with { Id = 1 }));
        JournalMap[] invalid =
        [
            map.SkipVersions(-map.Version), JournalMap.Create(own with { Name = "no name" }), JournalMap.Create(own).WithClusters([]),
            map.WithEndpoints(0, new('e', JournalMap.MaxEndpointsLength + 1)), newer.WithClusters(map.Clusters.SkipLast(1)),
        ];
        foreach (var next in invalid) SendMap("empty", MapStep.Join, own.Id, next);
        SendMap("empty", random.Pick(MapStep.Update, MapStep.Seal, MapStep.Accept), own.Id, planned);
        SendMap(own.Name, MapStep.Update, own.Id + 1, newer);
        SendMap(own.Name, MapStep.Update, own.Id, foreign);
        SendMap(own.Name, random.Pick(Enum.GetValues<MapStep>()), own.Id, map);
        SendMap("copy", MapStep.Accept, own.Id, map.SkipVersions(-1));
        foreach (var cluster in map.Clusters.RemoveAt(planned.NextMove!.From)) SendMap(cluster.Name, MapStep.Seal, cluster.Id, planned);
        Site["used"].Propose(Command.Encode(CommandKind.Put, new PutRequest { Key = Keys.Head(KeyName.Of("stranger")) }));
        SendMap("used", random.Pick(MapStep.Join, MapStep.Rejoin), map.Clusters[^1].Id, map);

        void SendMap(string name, MapStep step, long id, JournalMap sent) =>
            Send(name, CommandKind.MapJournal, new MapChange(Keys, step, id, sent).Encode());
    }

    /// <summary>Permissions are checked for the outer key prefix, so no other one may get through.</summary>
    private void SendMalformed(IdLocation place)
    {
        var (topology, cluster, id, record) = place;
        var delete = new DeleteEventsStep(id, record.CreatedAt, record.Head);
        IJournalStep[] steps =
        [
            delete with { To = -1 }, delete with { Batch = new(new("other"), id, []) }, delete with { Trim = new(new("other"), id, 2, 1) },
            delete with { Batch = new(Keys, id, []), Trim = new(new("other"), id, 2, 1) }, delete with { Trim = new(Keys, id, 1, 1) },
            delete with { Batch = new(Keys, id, [new(Tag: default, Epoch: 0, Revision: 0, record.Head)]) },
            delete with { Batch = new(Keys, id, [new(Tag: new(new byte[300]), Epoch: 0, Revision: 1, record.Head)]) },
            new UpdateSlotStep(id, ModifiedAt: 0, new byte[ProjectionSlot.MaxValueBytes + 1]),
            new ReleaseRetainedEventsStep(
                id, ModifiedAt: 0, [.. Enumerable.Repeat(new IndexEntry(id, 1, 1, 0), ReleaseRetainedEventsStep.MaxRecords + 1)]),
        ];
        foreach (var step in steps) Send(cluster.MapEntry, step).IsSuccess.ShouldBeFalse();

        var keys = random.OneIn(2) ? Keys : new(random.Pick("", "a/b", new string('p', 65)));
        (CommandKind Kind, PackedWriter Request)[] commands =
        [
            (CommandKind.ChangeJournal, new JournalChange(keys, ShareId: 0, new BeginErasureStep(id, RequiresOwnership: true)).Encode()),
            (CommandKind.MapJournal, new MapChange(keys, MapStep.Join, cluster.MapEntry.Id, topology.Map!).Encode()),
            (CommandKind.NoteDelete, new DeleteMarker(keys, id, Cluster: 0, Revision: 0).Encode()),
            (CommandKind.TrimEvents, new RecordTrim(keys, id, 2, 1).Encode()),
            (CommandKind.DeleteEvents, new DeleteBatch(keys, id, []).Encode()),
            (CommandKind.Append, AppendBatch.Begin(keys, records: 0, capacity: 100)),
            (CommandKind.PurgeJournal, new JournalPurge(keys, Revision: keys == Keys ? -1 : 0).Encode()),
        ];
        foreach (var (kind, request) in commands)
            Send("empty", kind, keys == Keys ? request.Number(random.Next(2)) : request).IsSuccess.ShouldBeFalse($"{kind}");
    }

    private CommandResult Send(JournalCluster cluster, IJournalStep step) =>
        Send(cluster.Name, CommandKind.ChangeJournal, new JournalChange(Keys, cluster.Id, step).Encode());

    private CommandResult Send(string name, CommandKind kind, PackedWriter request)
    {
        var before = Site.Revisions;
        var result = Site[name].Propose(Command.Encode(kind, request.Written, Caller.Process));
        Site.Revisions.ShouldBe(before);
        return result;
    }
}
