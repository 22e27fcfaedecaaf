using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.Ids;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;

namespace ActorQuorum.AkkaHosting.Tests.Searches;

public sealed class RepairTests : ProjectionRig
{
    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1)]
    public void An_export_covers_its_id_until_that_changes(int seed) => Run(() => Cluster.Run(async program =>
    {
        var random = new Random(seed);
        var router = Route(program);
        var snapshots = new SlicedSnapshots(router, 1024, _ => router);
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
                    var id = KeyName.Of("a");
                    var reader = new ChainReader(router, isUrgent: false);
                    var manifest = new SnapshotManifest(new DateTime(step, DateTimeKind.Utc), new(4, "", [1]));
                    await new SnapshotSaver(snapshots).SaveAsync(id, head, manifest, null, () => reader.FindAsync(id, default), default);
                    return $"snapshot {head}";
                case 2:
                    await new IdEraser(router, "a").EraseAsync(waitsForFiles: false, default);
                    head = deletedTo = 0;
                    break;
            }

            await new SlicedWriter(router).WriteAsync(Record("a", ++head, count: 1, ticks: step));
            return $"event {head}";
        }
    }));
}
