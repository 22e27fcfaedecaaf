using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;

namespace ActorQuorum.Tests.Journals.Slicing;

/// <summary>Histories in which a reader has once got a wrong answer.</summary>
[Trait("Kind", "gate")]
public sealed class FalseStateTests : ActorsFixture
{
    [Fact]
    public async Task An_id_of_version_0_10_does_not_recover_a_part_of_its_next_life()
    {
        KnowRecords(false);
        await PersistAsync(1, 2);
        KnowRecords(true);
        var recovery = await IdRecovery.BeginAsync(Connect().Journal, new(Id), default);

        await Connect().EraseAsync(Id, default);
        await (await PersistAsync()).PersistAsync([3, 4, 5]);

        await FailAsync(recovery.ReplayAsync(1, recovery.HighestSequenceNr, default).ToListAsync().AsTask());
    }

    [Fact]
    public async Task A_moved_delete_of_version_0_10_needs_the_snapshot_in_the_new_cluster()
    {
        KnowRecords(false);
        await PersistAsync(1, 2);
        await GrowAsync();
        var backup = SaveBackup("b");
        await (await PersistAsync()).SnapshotAsync(keptEvents: null);
        await DeleteWithMarkersAsync(to: 1);
        KnowRecords(true);
        await new IdRecordMover(Connect().Journal).CompleteMovesAsync(default);

        await RestoreAllAsync("b", backup);

        await RequireLossAsync();
    }

    [Fact]
    public async Task A_moved_delete_of_version_0_10_needs_the_snapshot_that_stays_in_the_former_cluster()
    {
        KnowRecords(false);
        await (await PersistAsync(1, 2)).SnapshotAsync(keptEvents: 1);
        KnowRecords(true);
        await GrowAsync();

        var snapshots = Txn.Delete(Keys[0].Snapshots(KeyName.Of(Id), 0));
        Rig["first"].Apply(Command.Encode(CommandKind.DeleteRange, snapshots.RequestDeleteRange));

        await RequireLossAsync();
    }

    [Fact]
    public async Task A_moved_delete_of_version_0_10_needs_the_snapshot_under_another_prefix()
    {
        Keys = [.. Keys, new("snapshots")];
        KnowRecords(false);
        var actor = await PersistAsync(1, 2);
        var backup = SaveBackup("first");
        await actor.SnapshotAsync(keptEvents: 1);
        KnowRecords(true);
        await GrowAsync();

        await RestoreAllAsync("first", backup);

        await RequireLossAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_snapshot_store_with_its_own_prefix_notes_that_a_lost_snapshot_has_replaced_another(bool isUpgraded)
    {
        Keys = [.. Keys, new("snapshots")];
        KnowRecords(false);
        await (await PersistAsync(1, 2)).SnapshotAsync(keptEvents: 0);
        KnowRecords(isUpgraded);
        await GrowAsync();
        var backup = SaveBackup("b");
        await (await PersistAsync(3)).SnapshotAsync(keptEvents: null);
        await (await OpenDeleterAsync()).DeleteAsync(SnapshotCriteria.All with { MaxSequenceNr = 2 }, default);

        await RestoreAllAsync("b", backup);

        await RequireLossAsync();
    }

    [Fact]
    public async Task An_actor_whose_events_are_lost_keeps_the_older_snapshot_in_another_cluster()
    {
        Keys = [.. Keys, new("snapshots")];
        await (await PersistAsync(1)).SnapshotAsync(keptEvents: 0);
        var backup = SaveBackup("first");
        await PersistAsync(2);
        Rig["b"].Level = FeatureLevel.IdRecords - 1;
        await GrowAsync();
        await (await PersistAsync()).SnapshotAsync(keptEvents: null);
        var deleter = await OpenDeleterAsync();
        await RestoreAllAsync("first", backup);

        await FailAsync(deleter.DeleteAsync(SnapshotCriteria.All with { MaxSequenceNr = 1 }, default));

        (await RecoverAsync()).ShouldBe([1]);
    }

    [Fact]
    public async Task A_delete_in_the_new_cluster_ends_the_need_for_the_former_one()
    {
        Keys = [.. Keys, new("snapshots")];
        await PersistAsync(1);
        await GrowAsync();
        await PersistAsync(2, 3);
        var place = await IdLocation.FindAsync(Connect().Journal, KeyName.Of(Id), isUrgent: false, default);
        await place.Cluster.ChangeAsync(new DeleteEventsStep(place.Id, place.Record.CreatedAt, To: 2), default);

        StopFirst();

        (await SimulatedActor.RecoverAsync(Connect("b"), Id)).State.ShouldBe([3]);
    }

    [Fact]
    public async Task A_replaced_cluster_is_refused_even_if_only_it_has_known_the_last_plan()
    {
        var map = await Rig.AddAsync("b");
        var former = Rig["first"];
        var backup = SaveBackup("first");
        await Connect().Journal.Open(map.Clusters[0])
            .ChangeAsync(MapStep.Update, map.Plan(new(1, "c", "c"), drainedCluster: null), default);
        await RestoreAsync("first", backup);

        Rig["first"] = former;

        (await FailAsync(Connect("b").Journal.RequireAllAsync(default))).ShouldContain("was replaced");
    }

    [Fact]
    public async Task The_first_query_of_a_program_passes_over_the_earlier_events_of_all_clusters()
    {
        await PersistAsync(1);
        var map = await Rig.AddAsync("b");
        await PersistAsync(2);
        var late = new RecordWrite(FakeJournalClusters.FindId(map, "first"), knownHighest: 0, default);
        late.Add([new(1, Timestamp: long.MaxValue, "writer", "", [], new(0, "", []))], sizeBytes: 0);
        await Connect().Writer.WriteAsync(late);

        var found = await Rig.Start().Queries.FromTimeAsync(null, long.MaxValue).SelectMany(page => page).ToListAsync();

        found.Select(next => next.PersistenceId).ShouldBe([late.PersistenceId]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_erased_id_of_version_0_10_does_not_come_back_without_its_snapshot(bool hasOtherSnapshots)
    {
        Keys = [.. Keys, new("snapshots")];
        KnowRecords(false);
        await (await PersistAsync(1, 2)).SnapshotAsync(keptEvents: 1);
        var backup = SaveBackup("first");
        Rig["first"].Level = FeatureLevel.Current;
        await Connect().EraseAsync(Id, default);
        if (hasOtherSnapshots) await (await SimulatedActor.RecoverAsync(Connect(), "other")).SnapshotAsync(keptEvents: null);
        await GrowAsync();
        KnowRecords(true);
        await new IdRecordMover(Connect().Snapshots.Router).CompleteMovesAsync(default);

        await RestoreAllAsync("first", backup);

        await RequireLossAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_export_fails_if_its_id_begins_again_after_the_first_line_and_the_journal_grows(bool movesRecord)
    {
        KnowRecords(false);
        await (await PersistAsync(1, 2)).SnapshotAsync(keptEvents: movesRecord ? 0 : 1);
        Rig["first"].Level = FeatureLevel.Current;
        Rig["b"].Level = movesRecord ? FeatureLevel.Current : FeatureLevel.IdRecords - 1;
        var program = Connect();
        await using var lines = new JournalExport(program.Journal, program.Snapshots).ReadIdAsync(Id, default).GetAsyncEnumerator();
        await lines.MoveNextAsync();

        await Connect().EraseAsync(Id, default);
        await PersistAsync(3, 4);
        await GrowAsync();

        await FailAsync(lines.MoveNextAsync().AsTask());
    }

    [Fact]
    public async Task An_export_fails_if_its_id_begins_again_and_moves()
    {
        await PersistAsync(1, 2);
        var program = Connect();
        var reads = 0;
        Rig["first"].BeforeRead = async _ =>
        {
            if (++reads != 2) return;
            await Connect().EraseAsync(Id, default);
            await (await PersistAsync()).PersistAsync([3, 4, 5]);
            await Rig.AddAsync("b");
        };

        await FailAsync(new JournalExport(program.Journal, program.Snapshots).ReadIdAsync(Id, default).ToListAsync().AsTask());
    }

    private void KnowRecords(bool knows)
    {
        Rig["first"].Level = knows ? FeatureLevel.Current : FeatureLevel.IdRecords - 1;
        Rig["b"].Level = knows ? FeatureLevel.Current : FeatureLevel.IdRecords - 1;
    }

    private async Task GrowAsync()
    {
        foreach (var router in Connect().Routers)
            await new JournalGrowth(router) { FirstEndpoints = "first" }.AddAsync("b", "b", clusterToDrain: null, default);
    }

    private async Task RestoreAllAsync(string cluster, FakeJournalCluster backup)
    {
        Rig[cluster] = backup;
        foreach (var keys in Keys)
            await new JournalGrowth(new(Rig.Link(["first", "b"]), keys) { AcceptsAnyMap = true }).AcceptAsync(cluster, null, default);
    }

    private async Task<SnapshotDeleter> OpenDeleterAsync()
    {
        var program = Connect();
        var actor = new Incarnation(Id);
        await program.Snapshots.LoadAsync(actor, SnapshotCriteria.All, default);
        await IdRecovery.BeginAsync(program.Journal, actor, default);
        return new(program.Snapshots, Id, actor);
    }

    private async Task RequireLossAsync()
    {
        (await FailAsync(RecoverAsync())).ShouldContain("restore");
        var program = Connect();
        var export = new JournalExport(program.Journal, program.Snapshots);
        await export.ReadIdAsync(Id, default).ToListAsync();
        export.Problems.Keys.ShouldBe([Id]);
    }
}
