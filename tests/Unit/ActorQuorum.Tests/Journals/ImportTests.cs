using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Tests.Journals.Fakes;

namespace ActorQuorum.Tests.Journals;

/// <summary>An import stores only snapshots that match their events, limits its memory, and explains its failures.</summary>
[Trait("Kind", "gate")]
public sealed class ImportTests : VirtualTimeTests
{
    private const string Id = "id";

    private static readonly int[] s_state = [1, 2, 3, 4];

    [Theory]
    [InlineData(3, "writer", false, true)]
    [InlineData(2, "writer", false, true)]
    [InlineData(1, "writer", false, false)]
    [InlineData(3, "other", false, false)]
    [InlineData(3, "", false, false)]
    [InlineData(3, null, false, false)]
    [InlineData(3, "", true, true)]
    [InlineData(3, null, true, true)]
    [InlineData(3, "other", true, false)]
    public void A_later_file_adds_a_snapshot_only_if_its_writer_or_the_file_shows_that_it_fits(
        int sequenceNr, string? writer, bool hasEvents, bool isStored) => Run(async () =>
    {
        var events = CreateFile(deletedTo: 2);
        (await Journal.Connect().ImportAsync(events)).IncompleteIds.Count.ShouldBe(1);
        EventFingerprint? basis = writer switch { null => null, "" => new(sequenceNr, WriterHash: 0), _ => ToMark(sequenceNr, writer) };
        var snapshot = new ExportedSnapshot(Id, sequenceNr, ToSnapshot(sequenceNr).Snapshot with { LastEvent = basis });

        var import = await Journal.Connect().ImportAsync(hasEvents ? [.. events, snapshot] : [snapshot]);

        (import.Snapshots, import.IncompleteIds.Count).ShouldBe((isStored ? 1 : 0, 0));
        Journal.List("s").Select(entry => SnapshotManifest.Decode(entry).LastEvent).ShouldBe(isStored ? [basis] : []);
    });

    [Theory]
    [InlineData(0, false, 0)]
    [InlineData(1, false, 2)]
    [InlineData(2, true, 2)]
    [InlineData(3, false, 4)]
    [InlineData(3, true, 4)]
    public void An_edited_id_keeps_only_the_oldest_snapshot_that_replaces_its_deleted_events(int deletedTo, bool isRemoved, int kept) =>
        Run(async () =>
        {
            var file = CreateFile(deletedTo, 2, 4);
            var last = file.FindLastIndex(item => item is ExportedEvent);
            if (isRemoved) file.RemoveAt(last);
            else file[last] = new ExportedEvent(new(0, Id, ListActor.ToEvent(4, -1, "editor")));

            await Journal.Connect().ImportAsync(file);

            Journal.List("s").Select(entry => PersistenceKeys.GetSnapshotSequenceNr(entry.Key)).ShouldBe(kept > 0 ? [kept] : []);
            if (kept == 2) SnapshotManifest.Decode(Journal.List("s")[0]).LastEvent.ShouldBe(ToMark(kept));
            (await Journal.RecoverAsync(Id)).ShouldBe(kept == 4 ? s_state : isRemoved ? [1, 2, 3] : [1, 2, 3, -1]);
        });

    [Theory]
    [InlineData("write", true)]
    [InlineData("erase", false)]
    [InlineData("erase and write", false)]
    [InlineData("begin to erase", false)]
    [InlineData("change the file", false)]
    public void Between_the_events_and_the_snapshots_only_a_further_write_is_harmless(string change, bool succeeds) => Run(async () =>
    {
        const int SnapshotPass = 3;
        var passes = 0;
        Task? changing = null;
        var process = Journal.Connect(() => passes == SnapshotPass ? changing ??= ChangeAsync() : Task.CompletedTask);

        var importing = new JournalImport(process.Journal, process.Snapshots, ReadFile).RunAsync(default);

        (await GetErrorAsync(importing), Journal.List("s").Count).ShouldBe(succeeds ? (null, 1) : (QuorumError.Refused, 0));

        List<ExportItem> ReadFile() => ++passes == SnapshotPass && change == "change the file"
            ? [ToSnapshot(1) with { PersistenceId = "other" }]
            : CreateFile(deletedTo: 0, 4);

        async Task ChangeAsync()
        {
            if (change is "erase" or "erase and write") await Journal.Connect().EraseAsync(Id, default);
            if (change is "write" or "erase and write") await (await Journal.Connect().StartAsync(Id)).PersistAsync(s_state);
            if (change is "begin to erase") await Journal.Connect(Journal.InterruptErasure).EraseAsync(Id, default).ShouldFailAsync();
        }
    });

    [Theory]
    [InlineData(QuorumError.TooLarge)]
    [InlineData(QuorumError.Stopped)]
    public void A_failed_append_reports_its_cause(QuorumError error) => Run(async () =>
    {
        Journal.OnCommand = (_, command) =>
        {
            if (command.Span[1] == (byte)CommandKind.Append) throw new QuorumException(error, "the cause");
        };

        var importing = Journal.Connect().ImportAsync(CreateFile(deletedTo: 0));

        (await GetErrorAsync(importing)).ShouldBe(error);
        importing.Exception!.Message.ShouldContain("the cause");
        importing.Exception.Message.Contains("Raise the nodes'", StringComparison.Ordinal).ShouldBe(error == QuorumError.TooLarge);
    });

    [Fact]
    public void Without_projections_an_import_needs_only_the_clusters_of_its_ids() => Run(async () =>
    {
        var process = Journal.Connect();
        var map = await new JournalGrowth(process.Journal).AddAsync("second", "second", clusterToDrain: null, default);
        await process.SettleAsync();
        var id = FakeJournalClusters.FindId(map, "first");
        Journal.Stopped.Add("second");

        await process.ImportAsync([new ExportedEvent(new(0, id, ListActor.ToEvent(1, 7, "writer")))]);

        (await process.StartAsync(id)).State.ShouldBe([7]);
    });

    [Theory]
    [InlineData(1, 500)]
    [InlineData(64 << 10, 64)]
    public void An_import_reads_ahead_at_most_500_lines_or_4_MiB(int lineBytes, int maxLines) => Run(async () =>
    {
        var snapshot = new SnapshotManifest(default, new(0, "", new byte[lineBytes]));
        var lines = 0;
        var file = Enumerable.Range(0, 2000).Select(_ => new ExportedSnapshot(Id, ++lines, snapshot));
        var process = Journal.Connect();
        Journal.Stopped.Add("first");

        await new JournalImport(process.Journal, process.Snapshots, () => file).RunAsync(default).ShouldFailAsync();

        lines.ShouldBeInRange(2, maxLines);
    });

    private static EventFingerprint ToMark(int number, string writer = "writer") => new(number, ListActor.ToEvent(1, 1, writer).WriterHash);

    private static ExportedSnapshot ToSnapshot(int number) =>
        new(Id, number, ListActor.ToSnapshot(s_state[..number]) with { LastEvent = ToMark(number) });

    private static List<ExportItem> CreateFile(int deletedTo, params int[] snapshots)
    {
        var events = s_state[deletedTo..].Select(nr => new ExportedEvent(new(0, Id, ListActor.ToEvent(nr, nr, "writer")))).ToList();
        var checksum = events.Aggregate(0L, (sum, next) => sum + next.Checksum);
        return [.. events, .. snapshots.Select(ToSnapshot), new ExportTrailer(Id, ToMark(deletedTo), deletedTo > 0, checksum)];
    }
}
