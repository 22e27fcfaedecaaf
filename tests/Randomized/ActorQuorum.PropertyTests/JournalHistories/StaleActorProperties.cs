using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>
/// An actor with outdated knowledge meets any later state of its persistence ID. It may save a snapshot only while the events are its own,
/// and may delete only the data that it knows.
/// </summary>
internal sealed class StaleActorProperties(Random random, FakeJournal site, PluginProcess process)
{
    private const string Cluster = "first";

    private readonly PlantedId _id = new(site, random);
    private readonly int _known = random.Next(4);
    private readonly bool _hasMark = !random.OneIn(5);
    private readonly bool _hasDeletedMark = !random.OneIn(3);
    private readonly bool _isErasing = random.OneIn(8);

    [PropertyTest("journal-stale-actors", seeds: 1)]
    public static void A_stale_actor_changes_only_its_own_data(ulong seed) => FakeJournal.Run(seed, rounds: 1, async random =>
    {
        var site = new FakeJournal(random) { Keys = [new("j")] };
        var process = site.Connect();
        for (var round = 0; round < 250; round++) await new StaleActorProperties(random, site, process).RunAsync();
        for (var round = 0; round < 12; round++) await new StaleActorProperties(random, site, process).LoseEventAsync();
    });

    private async Task RunAsync()
    {
        var actor = await StartAsync();
        var isSameIncarnation = _known == 0 || !random.OneIn(3);
        var head = Math.Max(0, _known + random.Pick(-1, 0, 1, 2, 2));
        var earlier = isSameIncarnation ? "recovered" : "foreign";
        var later = isSameIncarnation ? random.Pick("other", "other", "own", _known > 0 ? earlier : "own") : "other";
        _id.Erase(Cluster, isFinished: true);
        _id.Append(Cluster, earlier, PlantedId.Between(1, Math.Min(head, _known)));
        _id.Append(Cluster, later, PlantedId.Between(_known + 1, head));
        if (!_hasMark && head > 0) _id.Change(Cluster, record => record with { Writer = 0 });
        var reader = new MultiClusterEventReader(process.Journal, isUrgent: false);
        var place = await reader.FindAsync(_id.Name, default);
        var deletedTo = Math.Clamp(_known + random.Next(-1, 2), 0, head);
        _id.Delete(Cluster, deletedTo, _hasDeletedMark ? PlantedId.GetMark(deletedTo > _known ? later : earlier) : 0);
        if (_isErasing) _id.Erase(Cluster, isFinished: false);

        var isOwn = !_isErasing && head >= _known && (!_hasMark || (isSameIncarnation && (head == _known || later != "other")));
        var isVisible = deletedTo < _known || (deletedTo == _known && _hasDeletedMark);
        var isLonger = _known > 0 && head > _known;
        await RequireAsync(actor, isOwn, isContinued: !_isErasing && isLonger && isSameIncarnation && isVisible);
        if (!isLonger) return;

        // These readers have got the record before the delete.
        var last = new EventFingerprint(_known, PlantedId.GetMark("recovered"));
        var isProven = isVisible ? isSameIncarnation : deletedTo == _known && (!_hasMark || later == earlier);
        (await reader.HasAsync(place, last, default)).ShouldBe(!_isErasing && (isSameIncarnation || !isVisible));
        (await reader.ConfirmsAsync(place, last, default)).ShouldBe(!_isErasing && isProven);
    }

    /// <summary>A restore loses the last event between the check of a save and its commit.</summary>
    private async Task LoseEventAsync()
    {
        _id.Append(Cluster, "recovered", PlantedId.Between(1, _known + 2));
        var actor = await process.StartAsync(_id.Text);
        site.OnCommand = (_, _) =>
        {
            site.OnCommand = null;
            _id.LoseLastEvent(Cluster);
        };
        await actor.SaveAsync(actor.State).ShouldFailAsync();
    }

    /// <summary>The actor's last write has failed, but may have been stored.</summary>
    private async Task<Incarnation> StartAsync()
    {
        _id.Append(Cluster, "recovered", PlantedId.Between(1, _known));
        var actor = (await process.StartAsync(_id.Text)).Incarnation;
        var write = new RecordWrite(_id.Text, _known, default);
        write.Add([ListActor.ToEvent(_known + 1, _known + 1, "own")], sizeBytes: 0);
        site.OnCommand = (_, _) => throw new QuorumException(QuorumError.OutcomeUnknown, "no answer");
        await actor.WriteAsync(process.Writer, write).ShouldFailAsync();
        site.OnCommand = null;
        return actor;
    }

    private async Task RequireAsync(Incarnation actor, bool isOwn, bool isContinued)
    {
        var description = $"the actor is at {_known}, {_id.Read(Cluster)}";
        var before = site.Revisions;
        (await actor.HasLostStateAsync(default)).ShouldBe(_known > 0 && !isOwn && !isContinued, description);
        var saving = new SnapshotSaver(process.Snapshots).SaveAsync(_id.Text, _known, ListActor.ToSnapshot([]), actor, default);
        await saving.ShouldSucceedIfAsync(isOwn, description);
        (site.Revisions > before).ShouldBe(isOwn);

        int[] saved = [_known, _known + 1];
        foreach (var number in saved) _id.Save(Cluster, number);
        var deleting = new SnapshotDeleter(process.Snapshots, _id.Text, actor).DeleteAsync(SnapshotCriteria.All, default);
        await deleting.ShouldSucceedIfAsync(isOwn || isContinued, description);
        saved.Where(number => site[Cluster].Get(site.Keys[0].Snapshot(_id.Name, number)) is not null)
            .ShouldBe(saved.Skip(isOwn ? 2 : isContinued ? 1 : 0));
    }
}
