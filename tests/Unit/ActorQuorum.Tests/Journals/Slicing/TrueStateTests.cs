using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Journals.Slicing;

/// <summary>A recovery gives a true state or fails, whatever the operator did. The id moves when the journal grows.</summary>
[Trait("Kind", "gate")]
public sealed class TrueStateTests : ActorsFixture
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_running_actor_brings_nothing_back_after_an_erasure(bool hasOwnPrefix)
    {
        if (hasOwnPrefix) Keys = [TestEvents.Keys, new("snapshots")];
        var actor = await PersistAsync(1, 2);
        await Connect().EraseAsync(Id, default);

        (await FailAsync(actor.SnapshotAsync(keptEvents: null))).ShouldContain("the ID erased");
        (await RecoverAsync()).ShouldBeEmpty();

        await PersistAsync(3, 4);
        (await FailAsync(actor.PersistAsync([1, 2, 5]))).ShouldContain("other events up to sequence number 2");
        await FailAsync(actor.SnapshotAsync(keptEvents: 0));
        (await RecoverAsync()).ShouldBe([3, 4]);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task An_erasure_that_stops_before_any_request_leaves_the_whole_state_or_an_error()
    {
        await PersistAsync([.. Enumerable.Range(1, 150)]);
        await Rig.AddAsync("b");
        await PersistAsync([.. Enumerable.Range(151, 150)]);
        var (first, second) = (Rig["first"], Rig["b"]);
        var errors = 0;
        for (var (limit, hasEnded) = (0, false); !hasEnded; limit += 2)
        {
            (Rig["first"], Rig["b"]) = (first.Copy(), second.Copy());
            var left = limit;
            Rig.OnRequest = _ => left = left > 0 ? left - 1 : throw new QuorumException(QuorumError.Stopped, "the command was killed");
            hasEnded = await Record.ExceptionAsync(() => Connect().EraseAsync(Id, default)) is null;
            Rig.OnRequest = _ => { };

            var error = await Record.ExceptionAsync(RecoverAsync);
            errors += error is null ? 0 : 1;
            if (error is not null) error.Message.ShouldStartWith("the persistence ID is being erased");
            else (await RecoverAsync()).Length.ShouldBeOneOf(0, 300);
            await Connect().EraseAsync(Id, default);
            (await RecoverAsync()).ShouldBeEmpty();
        }

        errors.ShouldBeGreaterThan(3);
    }

    [Fact]
    public async Task A_large_snapshot_that_is_replaced_during_each_load_is_not_called_damaged()
    {
        var actor = await PersistAsync([.. Enumerable.Range(1, 20)]);
        var isSaving = false;
        Rig["first"].BeforeRead = async _ =>
        {
            if (isSaving) return;
            isSaving = true;
            await actor.SnapshotAsync(keptEvents: null);
            isSaving = false;
        };

        (await FailAsync(RecoverAsync())).ShouldStartWith("another writer keeps replacing the snapshots");
    }

    [Fact]
    public async Task An_export_that_a_delete_has_overtaken_continues_no_id_across_the_gap()
    {
        var actor = await PersistAsync(1);
        var backup = SaveBackup("first");
        var tool = Connect();
        List<ExportItem> items = [];
        await foreach (var item in new JournalExport(tool.Journal, tool.Snapshots).ReadIdAsync(Id, default))
        {
            items.Add(item);
            if (items.Count > 1) continue;
            await actor.PersistAsync([1, 2]);
            await actor.SnapshotAsync(keptEvents: 0);
            await actor.PersistAsync([1, 2, 3]);
        }

        Rig["first"] = backup;
        tool = Connect();
        (await Should.ThrowAsync<InvalidLineException>(ImportAsync)).Message.ShouldContain("lacks the deleted event 2");
        (await RecoverAsync()).ShouldBe([1]);

        await tool.EraseAsync(Id, default);
        await ImportAsync();
        (await RecoverAsync()).ShouldBe([1, 2, 3]);

        Task ImportAsync() => new JournalImport(tool.Journal, tool.Snapshots, () => items).RunAsync(default);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_import_continues_no_other_life_whose_events_are_deleted_during_its_check(bool isDeletedByActor)
    {
        var former = await PersistAsync(1, 2);
        await former.SnapshotAsync(keptEvents: 0);
        await former.PersistAsync([1, 2, 3]);
        var tool = Connect();
        var items = await new JournalExport(tool.Journal, tool.Snapshots).ReadIdAsync(Id, default).ToListAsync();
        await tool.EraseAsync(Id, default);
        var actor = await PersistAsync(8, 9);
        var check = new ImportValidator(new(tool.Journal, isUrgent: false));
        await check.AddAsync(items, default);

        if (isDeletedByActor) await actor.SnapshotAsync(keptEvents: 0);
        else await new IdDeleter(tool.Journal, Id, actor: null).DeleteAsync(2, mayExceed: null, default);

        (await Should.ThrowAsync<InvalidLineException>(() => check.FinishAsync(default))).Message.ShouldContain("does not continue");
    }

    [Fact]
    public async Task An_import_stores_no_snapshot_of_another_life_whose_events_a_tool_has_deleted()
    {
        await (await PersistAsync(1, 2)).SnapshotAsync(keptEvents: 0);
        var tool = Connect();
        var items = await new JournalExport(tool.Journal, tool.Snapshots).ReadIdAsync(Id, default).ToListAsync();
        await tool.EraseAsync(Id, default);
        await PersistAsync(7, 8, 9);
        await new IdDeleter(tool.Journal, Id, actor: null).DeleteAsync(2, mayExceed: null, default);

        await new JournalImport(tool.Journal, tool.Snapshots, () => items).RunAsync(default);

        (await RecoverAsync()).ShouldBe([9]);
    }

    [Fact]
    public async Task A_restore_that_loses_a_snapshot_under_its_own_prefix_fails_the_recovery()
    {
        Keys = [TestEvents.Keys, new("snapshots")];
        await new JournalGrowth(Connect().Routers[1]).AddAsync("b", "b", clusterToDrain: null, default);
        var backup = SaveBackup("b");
        var actor = await PersistAsync(1, 2);
        await actor.SnapshotAsync(keptEvents: 0);
        await actor.PersistAsync([1, 2, 3]);

        Rig["b"] = backup;
        await new JournalGrowth(new(Rig.Link(["first"]), Keys[1]) { AcceptsAnyMap = true }).AcceptAsync("b", endpoints: null, default);

        (await FailAsync(RecoverAsync())).ShouldStartWith("the events up to 2 are deleted, and the snapshot that replaced them is missing");
    }

    [Fact]
    public async Task A_restore_does_not_join_two_lives_of_an_id()
    {
        await Rig.AddAsync("b");
        await Rig.AddAsync("c", relieves: "b");
        await PersistAsync(1, 2);
        var backup = SaveBackup("c");
        await Connect().EraseAsync(Id, default);
        await PersistAsync(3, 4);
        await Rig.AddAsync("d", relieves: "c");
        await PersistAsync(5);

        await RestoreAsync("c", backup);

        (await FailAsync(RecoverAsync())).ShouldStartWith("cluster 'c' lacks the events 1 to 2");
    }

    [Fact]
    public async Task A_running_actor_cannot_delete_the_events_whose_snapshot_a_restore_has_lost()
    {
        var actor = new Incarnation(Id);
        var process = Connect();
        await PersistAsync(1, 2);
        await IdRecovery.BeginAsync(process.Journal, actor, default);
        var backup = SaveBackup("first");
        await new SnapshotSaver(process.Snapshots).SaveAsync(Id, 2, new(default, new(0, "", [])), actor, default);

        Rig["first"] = backup;

        (await FailAsync(new IdDeleter(process.Journal, Id, actor).DeleteAsync(2, null, default))).ShouldContain("snapshot 2");
        (await RecoverAsync()).ShouldBe([1, 2]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(200)]
    public async Task A_snapshot_leaves_no_data_in_a_cluster_that_is_emptied_at_any_moment(int sizeBytes)
    {
        await PersistAsync(1);
        var empty = SaveBackup("b");
        var emptyRevision = empty.Revision;
        await Rig.AddAsync("b");
        var joined = Rig["b"];
        var manifest = new SnapshotManifest(default, new(0, "", new byte[sizeBytes]));

        for (var (passing, isSaved) = (0, false); !isSaved; passing++)
        {
            var left = passing;
            Rig.OnRequest = endpoint => Rig["b"] = (endpoint == "b" ? --left : left) < 0 ? empty : joined;
            var saving = new SnapshotSaver(Connect().Snapshots).SaveAsync(Id, 1, manifest, actor: null, default);
            isSaved = await Record.ExceptionAsync(() => saving) is null;

            empty.Revision.ShouldBe(emptyRevision, $"it was emptied after {passing} requests");
            passing.ShouldBeLessThan(50);
        }
    }

    [Fact]
    public async Task An_actor_that_deletes_all_its_events_and_snapshots_begins_empty()
    {
        await (await PersistAsync(1, 2)).SnapshotAsync(keptEvents: 0);

        await new SnapshotDeleter(Connect().Snapshots, Id, actor: null).DeleteAsync(SnapshotCriteria.All, default);

        (await RecoverAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_recovery_passes_while_its_predecessor_deletes_what_the_snapshot_has_and_appends()
    {
        var predecessor = await PersistAsync(1, 2);
        await predecessor.SnapshotAsync(keptEvents: null);
        await predecessor.PersistAsync([1, 2, 3]);
        var (process, actor) = (Connect(), new Incarnation(Id));
        await process.Snapshots.LoadAsync(actor, SnapshotCriteria.All, default);
        var recovery = await IdRecovery.BeginAsync(process.Journal, actor, default);

        await Rig.Start().DeleteAsync(Id, 2);
        await predecessor.PersistAsync([1, 2, 3, 4]);

        (await recovery.ReplayAsync(3, recovery.HighestSequenceNr, default).SelectMany(page => page).SingleAsync()).SequenceNr.ShouldBe(3);
    }

    [Fact]
    public async Task A_new_journal_takes_the_snapshots_of_the_former_one()
    {
        Keys = [TestEvents.Keys, new("snapshots")];
        await (await PersistAsync(1, 2)).SnapshotAsync(keptEvents: null);

        Keys = [new("new"), Keys[1]];

        (await RecoverAsync()).ShouldBe([1, 2]);
    }

    [Fact]
    public async Task An_export_carries_a_snapshot_whose_events_are_all_deleted()
    {
        await (await PersistAsync([.. Enumerable.Range(1, 20)])).SnapshotAsync(keptEvents: 0);
        var source = Connect();
        var items = await new JournalExport(source.Journal, source.Snapshots).ReadAllAsync(default).ToListAsync();

        Keys = [new("other"), new("snapshots")];
        var target = Connect();
        await new JournalImport(target.Journal, target.Snapshots, () => items).RunAsync(default);

        (await PersistAsync(21)).State.ShouldBe(Enumerable.Range(1, 21));
        (await RecoverAsync()).Length.ShouldBe(21);
    }

    [Fact]
    public async Task An_export_fails_if_a_restore_brings_back_events_that_it_has_passed()
    {
        var actor = await PersistAsync(1, 2, 3);
        var backup = SaveBackup("first");
        await actor.SnapshotAsync(keptEvents: 1);
        var source = Connect();
        await using var items = new JournalExport(source.Journal, source.Snapshots).ReadAllAsync(default).GetAsyncEnumerator();
        await items.MoveNextAsync();
        ((ExportedEvent)items.Current).Event.SequenceNr.ShouldBe(3);

        Rig["first"] = backup;

        (await FailAsync(items.MoveNextAsync().AsTask())).ShouldContain(RecordErrors.Changed().Message);
    }

    [Fact]
    public async Task An_export_has_a_long_id_with_only_a_snapshot()
    {
        var (process, id) = (Connect(), new string('x', 70));
        await (await SimulatedActor.RecoverAsync(process, id)).SnapshotAsync(keptEvents: null);

        var items = await new JournalExport(process.Journal, process.Snapshots).ReadAllAsync(default).ToListAsync();

        items.OfType<ExportedSnapshot>().ShouldHaveSingleItem().PersistenceId.ShouldBe(id);
    }

    [Fact]
    public async Task An_edited_event_is_hidden_neither_by_a_snapshot_nor_by_a_running_actor()
    {
        var actor = await PersistAsync(1, 2);
        await actor.SnapshotAsync(keptEvents: null);
        var process = Connect();
        var items = await new JournalExport(process.Journal, process.Snapshots).ReadIdAsync(Id, default).ToListAsync();
        BitConverter.GetBytes(7).CopyTo(((ExportedEvent)items[0]).Event.Payload.Bytes, 0);

        await process.EraseAsync(Id, default);
        await new JournalImport(process.Journal, process.Snapshots, () => items).RunAsync(default);

        await FailAsync(actor.SnapshotAsync(keptEvents: null));
        (await RecoverAsync()).ShouldBe([7, 2]);
    }

    [Fact]
    public async Task A_copy_of_the_first_cluster_does_not_lead_to_the_original()
    {
        await Rig.AddAsync("b");
        await PersistAsync(1);
        Rig["copy"] = SaveBackup("first");
        Dictionary<string, QuorumStore> named = new() { ["first"] = Rig.Open("copy") };
        var links = new ClusterConnections(named, next => Rig.Open(next.Endpoints));
        var copy = new PluginProcess(Keys, keys => new(links, keys));
        var revision = Rig["b"].Revision;

        (await FailAsync(SimulatedActor.RecoverAsync(copy, Id))).ShouldStartWith("cluster 'first' was restored");
        await FailAsync(copy.EraseAsync(Id, default));
        (await FailAsync(AcceptAsync())).ShouldContain("still serves");
        StopFirst();
        (await FailAsync(AcceptAsync())).ShouldContain("It could be a copy");

        Rig["b"].Revision.ShouldBe(revision);

        Task AcceptAsync() => new JournalGrowth(new(links, Keys[0]) { AcceptsAnyMap = true }).AcceptAsync("first", null, default);
    }

    [Fact]
    public async Task The_text_to_resume_from_passes_no_event_of_another_cluster()
    {
        var staying = FakeJournalClusters.FindId(await Rig.AddAsync("b"), "first");
        var process = Rig.Start();
        var backup = SaveBackup("b");
        await process.WriteAsync(Id, 1);
        var offset = (await process.QueryAsync())[^1].OffsetText;
        await process.WriteAsync(staying, 1, count: 6);
        await RestoreAsync("b", backup);

        var unknown = await Should.ThrowAsync<UnknownOffsetException>(() => process.QueryAsync(offset));

        (await process.QueryAsync(unknown.ResumeText.ShouldNotBeNull())).Count.ShouldBe(6);
    }
}
