using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;

namespace ActorQuorum.Tests.Journals.Slicing;

/// <summary>An actor can continue in a new cluster before its record arrives. Its earlier deletes must not look like a loss.</summary>
public sealed class UnsettledMoveTests : ActorsFixture
{
    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(0, true)]
    public async Task An_actor_recovers_from_the_snapshot_that_has_replaced_its_events(int keptEvents, bool movesAgain)
    {
        var actor = await PersistAsync(1, 2);
        await actor.SnapshotAsync(keptEvents);
        await ContinueWithoutRecordAsync(actor, "b", relieves: "first", [1, 2, 3]);
        if (movesAgain) await Rig.AddAsync("c", relieves: "b");

        (await RecoverAsync()).ShouldBe([1, 2, 3]);
        (await QueryAsync()).ShouldBe(keptEvents == 0 ? [3] : [2, 3]);
    }

    [Fact]
    public async Task A_delete_that_the_middle_cluster_has_recorded_is_no_loss()
    {
        var actor = await PersistAsync(1, 2);
        await Rig.AddAsync("b");
        await actor.PersistAsync([1, 2, 3]);
        await Rig.Start().DeleteAsync(Id, 1);
        await ContinueWithoutRecordAsync(actor, "c", relieves: "b", [1, 2, 3, 4]);

        (await RecoverAsync()).ShouldBe([2, 3, 4]);
        (await QueryAsync()).ShouldBe([2, 3, 4]);
    }

    [Fact]
    public async Task A_delete_without_a_snapshot_is_no_loss_if_only_the_former_cluster_has_records()
    {
        var actor = await PersistAsync(1, 2);
        Rig["b"].Level = FeatureLevel.IdRecords - 1;
        await Rig.AddAsync("b");
        await actor.PersistAsync([1, 2, 3]);
        await DeleteWithMarkersAsync(to: 1);
        (await RecoverAsync()).ShouldBe([2, 3]);

        Rig["b"].Level = FeatureLevel.Current;
        await new IdRecordMover(Connect().Journal).CompleteMovesAsync(default);
        (await RecoverAsync()).ShouldBe([2, 3]);
    }

    [Fact]
    public async Task A_recovery_fails_if_a_restore_to_that_time_has_lost_the_snapshot()
    {
        var actor = await PersistAsync(1, 2);
        await ContinueWithoutRecordAsync(actor, "b", relieves: "first", [1, 2, 3]);
        var backup = SaveBackup("b");
        await actor.SnapshotAsync(keptEvents: 0);

        await RestoreAsync("b", backup);

        (await FailAsync(RecoverAsync())).ShouldStartWith("the events up to 2 are deleted, and the snapshot that replaced them is missing");
    }

    [Fact]
    public async Task A_lost_snapshot_is_noticed_after_both_clusters_were_restored_to_that_time()
    {
        var actor = await PersistAsync(1, 2);
        await actor.SnapshotAsync(keptEvents: 0);
        var first = SaveBackup("first");
        await ContinueWithoutRecordAsync(actor, "b", relieves: "first", [1, 2, 3]);
        var second = SaveBackup("b");
        await new IdRecordMover(Connect().Journal).CompleteMovesAsync(default);
        await RestoreAsync("first", first);
        await (await PersistAsync()).SnapshotAsync(keptEvents: 0);

        await RestoreAsync("b", second);
        await new IdRecordMover(Connect().Journal).CompleteMovesAsync(default);

        (await FailAsync(RecoverAsync())).ShouldContain("the snapshot that replaced them is missing");
    }

    [Fact]
    public async Task A_recovery_fails_if_a_delete_and_a_move_overtake_it()
    {
        var actor = await PersistAsync(1, 2);
        await Rig.AddAsync("b");
        await actor.PersistAsync([1, 2, 3]);
        await actor.SnapshotAsync(keptEvents: 0);
        await actor.PersistAsync([1, 2, 3, 4]);
        var recovery = await IdRecovery.BeginAsync(Connect().Journal, new(Id), default);

        await actor.SnapshotAsync(keptEvents: 0);
        await ContinueWithoutRecordAsync(actor, "c", relieves: "b", [1, 2, 3, 4, 5]);

        (await FailAsync(recovery.ReplayAsync(4, 4, default).ToListAsync().AsTask()))
            .ShouldStartWith("another writer has concurrently deleted");
    }

    [Fact]
    public async Task A_snapshot_from_before_two_moves_is_used()
    {
        var actor = await PersistAsync(1, 2);
        await actor.SnapshotAsync(keptEvents: 0);
        await Rig.AddAsync("b");
        await actor.PersistAsync([1, 2, 3]);
        await ContinueWithoutRecordAsync(actor, "c", relieves: "b", [1, 2, 3, 4]);

        (await RecoverAsync()).ShouldBe([1, 2, 3, 4]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_record_that_arrives_asks_for_no_snapshot_that_the_id_has_given_up(bool hadSnapshot)
    {
        var actor = await PersistAsync(1, 2);
        if (hadSnapshot) await actor.SnapshotAsync(keptEvents: 0);
        await ContinueWithoutRecordAsync(actor, "b", relieves: "first", [1, 2, 3]);
        if (hadSnapshot) await new SnapshotDeleter(Connect().Snapshots, Id, actor: null).DeleteAsync(SnapshotCriteria.All, default);
        else await Rig.Start().DeleteAsync(Id, 2);

        await new IdRecordMover(Connect().Journal).CompleteMovesAsync(default);

        (await RecoverAsync()).ShouldBe([3]);
    }

    [Theory]
    [Trait("Kind", "gate")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_id_that_moves_again_before_its_record_has_arrived_can_delete_its_last_snapshot(bool hasDeleted)
    {
        var actor = await PersistAsync(1, 2);
        await actor.SnapshotAsync(keptEvents: hasDeleted ? 0 : null);
        await ContinueWithoutRecordAsync(actor, "b", relieves: "first", [1, 2, 3]);
        Rig["b"].Level = FeatureLevel.IdRecords - 1;
        await AddWithoutRecordsAsync("c", relieves: "b");
        Rig["b"].Level = FeatureLevel.Current;

        await new SnapshotDeleter(Connect().Snapshots, Id, actor: null).DeleteAsync(SnapshotCriteria.All, default);

        (await RecoverAsync()).ShouldBe(hasDeleted ? [3] : [1, 2, 3]);
    }

    [Fact]
    public async Task An_export_and_a_settled_record_show_what_a_cluster_without_records_has_lost()
    {
        var actor = await PersistAsync(1, 2);
        Rig["b"].Level = FeatureLevel.IdRecords - 1;
        await Rig.AddAsync("b");
        await actor.PersistAsync([1, 2, 3]);
        var backup = SaveBackup("b");
        await actor.SnapshotAsync(keptEvents: null);
        await DeleteWithMarkersAsync(to: 1);
        await RestoreAsync("b", backup);

        var tool = Connect();
        (await new JournalExport(tool.Journal, tool.Snapshots).ReadAllAsync(default).ToListAsync())[^1].ShouldBeOfType<ExportedLoss>();
        await new IdRecordMover(tool.Journal).CompleteMovesAsync(default);
        (await FailAsync(RecoverAsync())).ShouldContain("the snapshot that replaced them is missing");
    }

    [Fact]
    public async Task A_query_passes_over_events_that_are_deleted_between_its_reads_of_two_clusters()
    {
        await PersistAsync(1, 2);
        await Rig.AddAsync("b");
        await PersistAsync(3);
        var reader = Rig.Start();
        await reader.RecoverAsync(Id);
        Rig["first"].BeforeRead = _ =>
        {
            Rig["first"].BeforeRead = _ => Task.CompletedTask;
            return Rig.Start().DeleteAsync(Id, 1);
        };

        (await QueryAsync(reader)).ShouldBe([2, 3]);
    }

    [Fact]
    public async Task A_continued_id_is_not_joined_with_an_erased_life_of_the_same_length()
    {
        await PersistAsync(1, 2);
        var backup = SaveBackup("first");
        await Connect().EraseAsync(Id, default);
        var actor = await PersistAsync(3, 4);
        await AddWithoutRecordsAsync("b", relieves: "first");
        Rig["first"].TakesChanges = false;
        await actor.PersistAsync([3, 4, 5]);

        await RestoreAsync("first", backup);

        (await FailAsync(RecoverAsync())).ShouldContain("'first'");
    }

    /// <summary>The copy of the record fails.</summary>
    private async Task ContinueWithoutRecordAsync(SimulatedActor actor, string name, string relieves, int[] state)
    {
        await AddWithoutRecordsAsync(name, relieves);
        Rig[name].TakesChanges = false;
        await actor.PersistAsync(state);
        Rig[name].TakesChanges = true;
    }

    private async Task AddWithoutRecordsAsync(string name, string relieves)
    {
        Rig[name].Level = FeatureLevel.IdRecords - 1;
        await Rig.AddAsync(name, relieves);
        Rig[name].Level = FeatureLevel.Current;
    }

    private async Task<long[]> QueryAsync(JournalProcess? reader = null) =>
        await (reader ?? Rig.Start()).Queries.ByPersistenceIdAsync(Id, 1, long.MaxValue)
            .SelectMany(page => page).Select(found => found.Event.SequenceNr).ToArrayAsync();
}
