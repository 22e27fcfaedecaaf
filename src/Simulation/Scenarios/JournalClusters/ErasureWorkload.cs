using System.Text;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.TestKit.Programs;
using static ActorQuorum.Proofs.JournalClusters.ClusterSet;
using static ActorQuorum.TestKit.Programs.EventLedger;

namespace ActorQuorum.Proofs.JournalClusters;

/// <summary>
/// The erasure workload of <see cref="JournalClustersRun"/>. It writes events with a recognizable payload, erases their persistence ID (a
/// permanent deletion that also purges the disk), and then checks that no file on any simulated node still contains the payload or the ID.
/// </summary>
internal sealed class ErasureWorkload(ClusterSet clusters, EventLedger ledger)
{
    private static readonly TimeSpan s_maxWritePause = TimeSpan.FromSeconds(1);

    private int _number;

    public int Completed { get; private set; }

    public void Start() => clusters.Start("eraser", program =>
    {
        var router = program.CreateRouter(configuresAll: false);
        return () => EraseAsync(program, router);
    });

    /// <summary>
    /// Each attempt uses a new persistence ID, because a write that failed with an unknown outcome could still arrive after the erasure
    /// (docs/reference/journal.md, "Errors").
    /// </summary>
    private async Task EraseAsync(JournalProgram program, JournalRouter router)
    {
        _number++;
        var id = $"{clusters.Random.Below(9999)}-erased-{_number}!";
        var secret = $"secret-{_number}!";
        var writer = new MultiClusterWriter(router, IndexPacking.On);
        var highest = 0L;
        for (var round = 0; round < 3; round++)
        {
            // With IndexPacking.On, two persistence IDs that are written together share the keys of the query index, so the erasure must
            // remove one ID from a shared key. Some payloads are large enough to be stored in a separate value file.
            var payload = Encoding.ASCII.GetBytes(secret.PadRight((int)clusters.Random.Below(200)));
            var write = ledger.CreateWrite(id, highest, out var events, payload);
            await writer.WriteInOrderAsync([write, ledger.CreateWrite($"near {_number} {round}", 0, out _)]);
            await write.Task;
            highest = events[^1].SequenceNr;
            await program.Process.DelayAsync(s_maxWritePause);
        }

        await new IdEraser(router, id).EraseAsync(waitsForFiles: true, default);
        foreach (var (cluster, name) in clusters.All.Zip(clusters.Names))
        {
            foreach (var (node, path) in cluster.Nodes.SelectMany(node => node.Disk.Paths, (node, path) => (node, path)))
            {
                var text = Encoding.Latin1.GetString(node.Disk.Bytes(path));
                var found = Array.Find([secret, id], part => text.Contains(part));
                Require(found is null, "ErasedBytesAreGone", $"{path} of {node.Name} in cluster {name} still has '{found}'");
            }
        }

        Completed++;
    }
}
