using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Searches.Lives;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Histories;

/// <summary>
/// A former cluster has a delete of any release, and a restore may have lost the snapshot that has replaced those events. Before and after
/// the record moves, a recovery must fail exactly if there is evidence of that loss.
/// </summary>
internal sealed class MovedDeleteSearch(Random random, JournalSite site, PluginProcess process)
{
    private const string Owner = "c2";
    private const int Last = 3;

    private readonly PlantedId _id = new(site, random);
    private readonly string _former = random.Pick("first", "c1");
    private readonly Delete _delete = random.Pick([Delete.Unrecorded, .. Enum.GetValues<Delete>()]);
    private readonly Note _note = random.Pick([Note.None, .. Enum.GetValues<Note>()]);
    private readonly int _deletedTo = random.Next(Last + 1);
    private readonly int _saved = random.Pick(0, 0, 1, 2, Last);
    private bool _isHidden;

    private enum Delete
    {
        Unrecorded,
        WithoutSnapshot,
        SnapshotBeside,
        SnapshotElsewhere,
    }

    private enum Note
    {
        None,
        Intact,
        OfUnknownCluster,
        Lost,
        Outdated,
    }

    private bool HasOwnPrefix => site.Keys.Length > 1;

    private int Loaded => _isHidden ? 0 : _saved;

    private bool ShowsLoss => _note is Note.Lost or Note.Outdated || _isHidden;

    [SearchKind("moveddeletes", seeds: 2)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 1, async random =>
    {
        var site = await PlantedId.CreateChainAsync(random, seed % 2 == 0 ? [new("events")] : [new("events"), new("states")]);
        if (site.Keys.Length > 1) await new RecordMover(site.Connect().Routers[1]).SettleAsync(default);
        var process = site.Connect();
        for (var round = 0; round < 200; round++) await new MovedDeleteSearch(random, site, process).RunAsync();
    });

    private async Task RunAsync()
    {
        if (HasOwnPrefix && _delete == Delete.SnapshotBeside) return;
        _id.Append(_former, "writer", PlantedId.Between(1, Last));
        if (_delete == Delete.Unrecorded) _id.DropEvents(_former, _deletedTo);
        else _id.Delete(_former, _deletedTo, writer: 0, _delete != Delete.WithoutSnapshot, isBeside: _delete == Delete.SnapshotBeside);
        if (_saved > 0) Save();
        if (_note != Note.None) WriteNotes();
        await RequireAsync(ShowsLoss || _delete is Delete.SnapshotBeside or Delete.SnapshotElsewhere, "before the move");

        await MoveAsync();
        var isLost = ShowsLoss || _delete == Delete.SnapshotElsewhere || (_delete == Delete.SnapshotBeside && _note != Note.None);
        await RequireAsync(isLost, "after the move");
        if (_saved >= _deletedTo && _deletedTo > 0 && !HasOwnPrefix)
        {
            site[_former].Delete(site.Keys[0].Snapshots(_id.Name, 0));
            (await JournalSite.SucceedsAsync(process.StartAsync(_id.Text))).ShouldBe(_delete == Delete.WithoutSnapshot && !isLost);
            return;
        }

        RestoreFormer();
        if (_deletedTo == Last || HasOwnPrefix) await RequireRestoredAsync(isLost || HasOwnPrefix);
    }

    /// <summary>After a settlement, a snapshot that no record names has come back with a restore.</summary>
    private void Save()
    {
        _id.Save(_former, _saved);
        _isHidden = HasOwnPrefix && random.OneIn(3);
        var record = IdRecord.None with { SnapshotClusters = 1L << Array.IndexOf(PlantedId.Chain, _former) };
        if (HasOwnPrefix && !_isHidden) site[Owner].Put(site.Keys[1].Head(_id.Name), record.Encode());
    }

    private void WriteNotes()
    {
        var key = random.Pick(site.Keys).Note(_id.Name);
        var cluster = _note == Note.OfUnknownCluster ? random.Pick(-1, PlantedId.Chain.Length) : Array.IndexOf(PlantedId.Chain, Owner);
        if (_note != Note.Lost) site[Owner].Put(key, new PackedWriter().Number(cluster).Number(0).Written);
        site[_former].Put(key, new PackedWriter().Number(cluster).Number(site[Owner].Revision + (_note == Note.Intact ? 0 : 1)).Written);
    }

    /// <summary>A move for a write spares the former cluster, which may be full, unless it has found a delete.</summary>
    private async Task MoveAsync()
    {
        var reader = new ChainReader(process.Journal, isUrgent: false);
        var place = await reader.FindAsync(_id.Name, default);
        var mover = new RecordMover(process.Journal) { IsForWrite = random.OneIn(2) };
        var before = site[_former].Revision;
        (await mover.TryMoveAsync(place.View, _id.Name, default)).ShouldBeTrue();
        (site[_former].Revision > before).ShouldBe(!mover.IsForWrite || (_delete == Delete.Unrecorded && _deletedTo > 0));
        _id.Read(_former).DeletedTo.ShouldBe(_deletedTo);
        _id.Read(Owner).DeletedTo.ShouldBe(_deletedTo);
        (_id.Read(Owner).Earlier!.Cluster == EarlierEvents.Nowhere).ShouldBe(_deletedTo == Last);
        new PackedReader(site[Owner].Get(site.Keys[0].Id(_id.Name))!).Text().ShouldBe(_id.Text);
        (await reader.ReadAgainAsync(place, _deletedTo + 1, default)).ShouldNotBeNull();
    }

    /// <summary>The backup is from before the delete, or has another life.</summary>
    private void RestoreFormer()
    {
        var isOtherLife = _deletedTo == Last && random.OneIn(2);
        _id.Change(_former, record => isOtherLife ? record with { Writer = PlantedId.GetMark("other") } : record with { DeletedTo = 0 });
    }

    /// <summary>A later delete on purpose depends on no former cluster.</summary>
    private async Task RequireRestoredAsync(bool isLost)
    {
        await RequireAsync(isLost, "after the restore");
        var hasMark = _deletedTo < Last && random.OneIn(2);
        _id.Append(Owner, "writer", [Last + 1], Last);
        _id.Delete(Owner, hasMark ? Last : Last + 1, hasMark ? PlantedId.GetMark("writer") : 0);
        (await process.StartAsync(_id.Text)).State.Length.ShouldBe(Loaded + (hasMark ? 1 : 0));
    }

    private async Task RequireAsync(bool isLost, string time)
    {
        var recovery = process.StartAsync(_id.Text);
        var works = !isLost || Loaded >= _deletedTo;
        (await JournalSite.SucceedsAsync(recovery)).ShouldBe(works, $"{time}: {(_delete, _deletedTo, _note, _saved, _isHidden)}");
        if (!works) return;
        (await recovery).State.ShouldBe([.. PlantedId.Between(1, Loaded), .. PlantedId.Between(Math.Max(Loaded, _deletedTo) + 1, Last)]);
    }
}
