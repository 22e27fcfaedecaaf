using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

public sealed class RepairTests : ProjectionFixture
{
    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1)]
    public void An_export_covers_its_id_until_that_changes(int seed) => Run(() => Cluster.Run(async program =>
    {
        var random = new Random(seed);
        var router = Route(program);
        var snapshots = new MultiClusterSnapshots(router, 1024, _ => router);
        var head = 0;
        var deletedTo = 0;
        for (var step = 1; step <= 40; step++)
        {
            List<ExportItem> file = [];
            await foreach (var item in new JournalExport(router, snapshots).ReadIdAsync("a", default)) file.Add(item);
            (await ExportComparison.FindMissingAsync(router, snapshots, "a", file, default)).ShouldBeNull();

            var change = await ChangeAsync(step);

            (await ExportComparison.FindMissingAsync(router, snapshots, "a", file, default)).ShouldBe(change);
        }

        async Task<string> ChangeAsync(int step)
        {
            switch (random.Next(5))
            {
                case 0 when deletedTo < head:
                    await new IdDeleter(router, "a", null).DeleteAsync(++deletedTo, null, default);
                    return $"the delete up to event {deletedTo}";
                case 1:
                    await SaveAsync(snapshots, head, step);
                    return $"snapshot {head}";
                case 2:
                    await new IdEraser(router, "a").EraseAsync(waitsForFiles: false, default);
                    head = deletedTo = 0;
                    break;
            }

            await new MultiClusterWriter(router).WriteAsync(Record("a", ++head, count: 1, ticks: step));
            return $"event {head}";
        }
    }));

    [Fact]
    public void An_import_does_not_replace_the_newer_state_of_an_id_without_events() => Run(() => Cluster.Run(async program =>
    {
        var router = Route(program);
        var snapshots = new MultiClusterSnapshots(router, 1024, _ => router);
        await SaveAsync(snapshots, sequenceNr: 0, ticks: 2);
        var import = new JournalImport(router, snapshots, () => [new ExportedSnapshot("a", 0, CreateSnapshot(ticks: 1))]);

        var error = await Assert.ThrowsAsync<QuorumException>(() => import.RunAsync(default));

        error.Message.ShouldContain("newer snapshot");
    }));

    [Fact]
    public void An_import_keeps_a_newer_snapshot_of_the_same_events() => Run(() => Cluster.Run(async program =>
    {
        var router = Route(program);
        var snapshots = new MultiClusterSnapshots(router, 1024, _ => router);
        await new MultiClusterWriter(router).WriteAsync(Record("a", 1, count: 1, ticks: 1));
        await SaveAsync(snapshots, sequenceNr: 1, ticks: 2);
        List<ExportItem> file = [];
        await foreach (var item in new JournalExport(router, snapshots).ReadIdAsync("a", default)) file.Add(item);
        await new IdEraser(router, "a").EraseAsync(waitsForFiles: false, default);
        await new JournalImport(router, snapshots, () => file).RunAsync(default);
        await SaveAsync(snapshots, sequenceNr: 1, ticks: 3);
        var import = new JournalImport(router, snapshots, () => file);

        await import.RunAsync(default);

        import.Snapshots.ShouldBe(0);
    }));

    private static SnapshotManifest CreateSnapshot(long ticks) => new(new DateTime(ticks, DateTimeKind.Utc), new(4, "", [1]));

    private static async Task SaveAsync(MultiClusterSnapshots snapshots, long sequenceNr, long ticks)
    {
        var id = KeyName.Of("a");
        var reader = new MultiClusterEventReader(snapshots.Router, isUrgent: false);
        var saver = new SnapshotSaver(snapshots);
        await saver.SaveAsync(id, sequenceNr, CreateSnapshot(ticks), null, () => reader.FindAsync(id, default), default);
    }
}
