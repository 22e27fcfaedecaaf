using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Snapshots;

namespace ActorQuorum.Tests.Journals.Slicing;

/// <summary>An erased persistence ID restarts with the same sequence numbers. Its two incarnations must never be mixed.</summary>
[Trait("Kind", "gate")]
public sealed class OtherLifeTests : ActorsFixture
{
    [Fact]
    public async Task An_erased_snapshot_does_not_replace_the_events_that_a_tool_has_deleted()
    {
        await (await PersistAsync(1, 2)).SnapshotAsync(keptEvents: null);
        var recovering = await LoadAndReplaceAsync();
        await new IdDeleter(Connect().Journal, Id, actor: null).DeleteAsync(2, null, default);

        (await FailAsync(IdRecovery.BeginAsync(Connect().Journal, recovering, default))).ShouldContain("does not match the journal");
    }

    [Fact]
    public async Task The_snapshot_of_an_edited_import_still_names_its_events()
    {
        await (await PersistAsync(1, 2)).SnapshotAsync(keptEvents: 0);
        await PersistAsync(3);
        var file = await ExportAndEraseAsync();
        file.OfType<ExportedEvent>().Single().Event.Payload.Bytes[0]++;
        await ImportAsync(file);
        var recovering = await LoadAndReplaceAsync();

        (await FailAsync(IdRecovery.BeginAsync(Connect().Journal, recovering, default))).ShouldContain("does not match the journal");
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(0, true)]
    public async Task A_snapshot_without_a_writer_is_used_only_until_its_ID_is_erased(int sequenceNr, bool namesLastEvent)
    {
        await PersistAsync(1, 2);
        var snapshot = new SnapshotManifest(DateTime.UnixEpoch, new(0, "", sequenceNr == 0 ? [] : BitConverter.GetBytes(1)))
        {
            LastEvent = namesLastEvent ? new(sequenceNr, WriterHash: 0) : null, Journal = Keys[0].Prefix,
        };
        await new SnapshotSaver(Connect().Snapshots).SaveAsync(Id, sequenceNr, snapshot, actor: null, default);
        (await RecoverAsync()).ShouldBe([1, 2]);
        var recovering = await LoadAndReplaceAsync();

        (await FailAsync(IdRecovery.BeginAsync(Connect().Journal, recovering, default))).ShouldContain("Try again");
        (await RecoverAsync()).ShouldBe([8, 9]);
    }

    [Fact]
    public async Task An_import_leaves_out_the_snapshot_of_another_life_of_the_same_length()
    {
        await (await PersistAsync(1, 2)).SnapshotAsync(keptEvents: 0);
        var other = await ExportAndEraseAsync();
        await PersistAsync(3, 4);
        await ImportAsync(await ExportAndEraseAsync());
        await ImportAsync(other);

        (await RecoverAsync()).ShouldBe([3, 4]);
    }

    [Fact]
    public async Task An_export_fails_if_it_has_read_events_of_both_lives()
    {
        await PersistAsync([.. Enumerable.Range(1, 40)]);
        var program = Connect();
        var items = new JournalExport(program.Journal, program.Snapshots).ReadAllAsync(default);

        await FailAsync(ReadAsync());

        async Task ReadAsync()
        {
            await foreach (var _ in items.Where(item => item is ExportedEvent { Event.SequenceNr: 1 }))
            {
                await Connect().EraseAsync(Id, default);
                await PersistAsync([.. Enumerable.Range(101, 40)]);
            }
        }
    }

    /// <summary>Returns an actor that has loaded its snapshot before the erasure.</summary>
    private async Task<Incarnation> LoadAndReplaceAsync()
    {
        var actor = new Incarnation(Id);
        await Connect().Snapshots.LoadAsync(actor, SnapshotCriteria.All, default);
        await Connect().EraseAsync(Id, default);
        await PersistAsync(8, 9);
        return actor;
    }

    private async Task<List<ExportItem>> ExportAndEraseAsync()
    {
        var program = Connect();
        var file = await new JournalExport(program.Journal, program.Snapshots).ReadIdAsync(Id, default).ToListAsync();
        await program.EraseAsync(Id, default);
        return file;
    }

    private Task ImportAsync(List<ExportItem> file)
    {
        var program = Connect();
        return new JournalImport(program.Journal, program.Snapshots, () => file).RunAsync(default);
    }
}
