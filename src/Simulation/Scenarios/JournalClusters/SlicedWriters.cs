using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Programs;
using static ActorQuorum.Proofs.JournalClusters.ClusterSet;
using static ActorQuorum.TestKit.Programs.EventLedger;

namespace ActorQuorum.Proofs.JournalClusters;

/// <summary>
/// The write workload of <see cref="JournalClustersRun"/>: three simulated applications that compete to write the same persistence IDs.
/// Like running actors, they mostly rely on their cached highest sequence number, and recover after a failure. One application never
/// reads the map, and another sometimes connects to the wrong clusters; these two may get errors, but never wrong results.
/// </summary>
internal sealed class SlicedWriters(ClusterSet clusters, EventLedger ledger)
{
    public bool IsStopping { get; set; }

    public int Acknowledged { get; private set; }

    public void Start()
    {
        clusters.Start("writer 1", program => CreateWriterStep(program, usesWrongEndpoints: false));
        clusters.Start("writer 2", program => CreateWriterStep(program, usesWrongEndpoints: true));
        clusters.Start("writer without a map", CreateUnroutedWriterStep);
    }

    private Func<Task> CreateWriterStep(JournalProgram program, bool usesWrongEndpoints)
    {
        var router = program.CreateRouter(configuresAll: clusters.Random.OneIn(2));

        // A random IndexPacking (Auto, On or Off) controls whether the writer stores the query index entries of several writes under one
        // key.
        var writer = new MultiClusterWriter(router, (IndexPacking)clusters.Random.Below(3));
        Dictionary<string, long> highestSequenceNrs = [];
        return async () =>
        {
            if (IsStopping) return;

            // Occasionally make every endpoint lead to the wrong cluster, but only once the router knows the routing map (which assigns
            // persistence IDs to clusters).
            program.EndpointShift = usesWrongEndpoints && router.Topology?.Map is not null && clusters.Random.OneIn(6) ? 1 : 0;
            var ids = ledger.Ids.Where(_ => clusters.Random.OneIn(3)).ToList();
            await Task.WhenAll(ids.Select(id => RequireServedAsync(program, () => WriteAsync(router, writer, highestSequenceNrs, id))));
        };
    }

    /// <summary>
    /// Runs a write, and checks that it is rejected only because of a conflict with another writer, or because the application is using the
    /// wrong endpoints.
    /// </summary>
    private static async Task RequireServedAsync(JournalProgram program, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (QuorumException e) when (e.Error == QuorumError.Refused)
        {
            var isConflict = e.Message.StartsWith("another writer", StringComparison.Ordinal);
            Require(isConflict || program.EndpointShift != 0, "MovesFailNoRequest", $"{e.Message}");
        }
    }

    private async Task WriteAsync(JournalRouter router, MultiClusterWriter writer, Dictionary<string, long> highestSequenceNrs, string id)
    {
        if (!highestSequenceNrs.Remove(id, out var highest) || clusters.Random.OneIn(8))
        {
            IdRecovery? recovery = null;
            highest = await ledger.RecoverAsync(
                id, async () => (recovery = await IdRecovery.BeginAsync(router, new(id), default)).HighestSequenceNr,
                (_, to) => recovery!.ReplayAsync(1, to, default));

            // Sometimes stop after the recovery, like an actor that persists much later.
            if (clusters.Random.OneIn(2) && highestSequenceNrs.TryAdd(id, highest)) return;
        }

        var write = ledger.CreateWrite(id, highest, out var events);
        var isInOrder = clusters.Random.OneIn(4);
        await (isInOrder ? writer.WriteInOrderAsync([write]) : writer.WriteAsync(write));
        if (isInOrder) await write.Task;
        highestSequenceNrs[id] = Acknowledge(id, events);

        // Occasionally delete old events, but only of half of the persistence IDs.
        if (Array.IndexOf(ledger.Ids, id) % 2 == 0 || !clusters.Random.OneIn(6)) return;
        var to = highestSequenceNrs[id] - clusters.Random.Below(6);
        ledger.BeginDelete(id, to, highestSequenceNrs[id]);
        await new IdDeleter(router, id, actor: null).DeleteAsync(to, mayExceed: null, default);
        await foreach (var page in new MultiClusterEventReader(router, isUrgent: true).ReadAsync(KeyName.Of(id), 1, to, default))
            Require(page.Count == 0, "DeletesLeaveNothing", $"'{id}' still has events up to {to}");
    }

    /// <summary>Creates a writer that sends the requests of a journal on one cluster, as if it had missed the growth.</summary>
    private Func<Task> CreateUnroutedWriterStep(JournalProgram program)
    {
        var store = program.Open(JournalMap.FirstClusterName);
        var reader = new EventReader(new(store), Keys);
        Dictionary<string, long> highestSequenceNrs = [];
        return async () =>
        {
            var id = ledger.ChooseId();
            if (IsStopping) return;
            if (!highestSequenceNrs.TryGetValue(id, out var highest) || clusters.Random.OneIn(3))
            {
                highestSequenceNrs[id] = await ledger.RecoverAsync(
                    id, async () => (await reader.ReadHighestAsync(KeyName.Of(id), default)).SequenceNr,
                    (name, to) => reader.ReadAsync(name, 1, to, default));
                return;
            }

            var write = ledger.CreateWrite(id, highest, out var events);
            await new RecordCommitter(store, Keys).CommitAsync([write]);
            await write.Task;
            highestSequenceNrs[id] = Acknowledge(id, events);
        };
    }

    private long Acknowledge(string id, StoredEvent[] events)
    {
        Array.ForEach(events, stored => ledger.Observe(id, stored));
        Acknowledged++;
        return events[^1].SequenceNr;
    }
}
