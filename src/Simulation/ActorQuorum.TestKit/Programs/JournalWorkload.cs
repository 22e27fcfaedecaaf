using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster.Programs;
using static ActorQuorum.TestKit.Programs.EventLedger;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// A simulator workload that runs the production code of the Akka.Persistence journal. Two writers compete for a few persistence IDs, and
/// two projections resume from their offsets.
/// </summary>
/// <remarks>
/// It checks that:
/// <list type="bullet">
/// <item>a recovery returns every acknowledged event that was not deleted;</item>
/// <item>a projection receives each such event once and in order;</item>
/// <item>on a cluster that was restored from a backup or forced from a single node (<c>solo</c>), a projection gets either the new events
/// or an error, and a writer that kept running leaves no gap in its sequence numbers.</item>
/// </list>
/// </remarks>
internal sealed class JournalWorkload(ProgramSet programs) : IWorkload
{
    /// <summary>The persistence IDs. The events of the first are never deleted, and the last tests a long ID.</summary>
    private static readonly string[] s_ids = ["kept", "trimmed", new('x', 70)];
    private static readonly PersistenceKeys s_keys = new("simulated");
    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(600);

    private readonly EventLedger _ledger = new(programs.Random, s_ids);
    private readonly Dictionary<long, long> _serialsByOffset = [];
    private readonly Projection[] _projections = [new(null), new(Tag)];
    private readonly List<ProgramProcess> _started = [];
    private int _acknowledged;
    private bool _isStopping;

    public void Start()
    {
        Start("journal writer 1", WriteAsync);
        Start("journal writer 2", WriteAsync);
        foreach (var projection in _projections) Start($"projection {projection.Tag}", (_, store) => ProjectAsync(store, projection));
        if (!programs.HasOlderRelease) Start("restored journal", (program, _) => CheckRestoredClusterAsync(program));
    }

    public void Finish(double withinSeconds)
    {
        var before = _acknowledged;
        programs.Cluster.RunUntil(() => _acknowledged > before, "the journal stores an event", withinSeconds);
        _isStopping = true;
        programs.Cluster.RunUntil(() => _projections.All(HasAll), "the projections have all events", withinSeconds);
        foreach (var program in _started) program.Process.Crash();

        bool HasAll(Projection projection) =>
            _ledger.Kept.All(kept => (projection.Tag is not null && !kept.HasTag) || projection.Seen.Contains((kept.Id, kept.SequenceNr)));
    }

    private void Start(string name, Func<ProgramProcess, QuorumStore, Task> step) => programs.Start(name, async (program, client) =>
    {
        _started.Add(program);
        var store = new RequestQueue().Open(client.Store, isUrgent: true);
        while (true)
        {
            await program.DelayAsync(s_maxPause);
            try
            {
                await step(program, store);
            }
            catch (QuorumException)
            {
                // Start the step again, as a supervisor would restart an actor or a stream.
            }
        }
    });

    private void RecordOffset(FoundEvent found) => Require(
        _serialsByOffset.TryAdd(found.Offset, found.Event.Timestamp) || _serialsByOffset[found.Offset] == found.Event.Timestamp,
        "OffsetsNeverRepeat", $"two events have offset {found.Offset}");

    private async Task<long> RecoverAsync(QuorumStore store, string id)
    {
        var reader = new EventReader(new(store), s_keys);
        var missing = _ledger.GetEvents(id).ToHashSet();
        var (highest, _) = await reader.ReadHighestAsync(KeyName.Of(id), default);
        await foreach (var page in reader.ReadAsync(KeyName.Of(id), 1, highest, default))
        {
            page.ForEach(stored => _ledger.Observe(id, stored));
            missing.ExceptWith(page.Select(stored => (id, stored.SequenceNr)));
        }

        // Deleted events may be missing, but the highest sequence number must still cover them.
        missing.RemoveWhere(key => key.SequenceNr <= _ledger.GetDeletedTo(id) && key.SequenceNr <= highest);
        Require(missing.Count == 0, "RecoveriesMissNothing", $"a recovery lacks {missing.FirstOrDefault()}");
        return highest;
    }

    private async Task WriteAsync(ProgramProcess program, QuorumStore store)
    {
        if (_isStopping) return;
        List<(RecordWrite Write, StoredEvent[] Events)> writes = [];
        foreach (var id in s_ids.Where(_ => programs.Random.OneIn(2)))
            writes.Add((_ledger.CreateWrite(id, await RecoverAsync(store, id), out var events), events));
        await program.DelayAsync(s_maxPause / 4);
        var batch = writes.ConvertAll(pending => pending.Write);
        if (batch.Count == 0) return;

        // A random IndexPacking (Auto, On or Off) controls whether the committer stores the query index entries of several writes under one
        // key.
        await new RecordCommitter(store, s_keys, (IndexPacking)programs.Random.Below(3)).CommitAsync(batch);
        foreach (var (write, events) in writes.Where(pending => pending.Write.Task.Exception is null))
        {
            var id = write.PersistenceId;
            Array.ForEach(events, stored => _ledger.Observe(id, stored));
            _acknowledged++;

            // After a quarter of the writes, delete all but the last few events, except for the first persistence ID.
            if (id == s_ids[0] || !programs.Random.OneIn(4)) continue;
            _ledger.BeginDelete(id, events[^1].SequenceNr - programs.Random.Below(4), events[^1].SequenceNr);
            await new IdDeleter(JournalRouter.ForOneCluster(store, s_keys), id, actor: null)
                .DeleteAsync(_ledger.GetDeletedTo(id), mayExceed: null, default);
        }
    }

    private async Task ProjectAsync(QuorumStore store, Projection projection)
    {
        await foreach (var page in new JournalQueries(store, s_keys, isLive: true).ByTagAsync(projection.Tag, projection.Offset))
        {
            foreach (var found in page)
            {
                var key = (found.PersistenceId, found.Event.SequenceNr);
                _ledger.Observe(key.PersistenceId, found.Event);
                RecordOffset(found);
                var isInOrder = !projection.Seen.Any(seen => seen.Id == key.PersistenceId && seen.SequenceNr >= key.SequenceNr);
                Require(isInOrder && found.Offset > projection.Offset, "ProjectionsMissNothing", $"{key} is repeated, or out of order");
                projection.Seen.Add(key);
                projection.Offset = found.Offset;

                // Occasionally stop the projection, so that it resumes from its offset.
                if (!_isStopping && programs.Random.OneIn(16)) return;
            }
        }
    }

    /// <summary>
    /// Writes to a restored cluster like an actor that has kept running, and so may remember events that the restore has lost. If the write
    /// is rejected, the writer recovers and writes again. The sequence numbers must then have no gap.
    /// </summary>
    private async Task KeepWritingAsync(QuorumStore store, string id)
    {
        var reader = new EventReader(new(store), s_keys);
        var write = _ledger.CreateWrite(id, _ledger.GetHighest(id), out _);
        await new RecordCommitter(store, s_keys).CommitAsync([write]);
        if (write.Task.Exception is not null)
        {
            var (highest, _) = await reader.ReadHighestAsync(write.Id, default);
            await new RecordCommitter(store, s_keys).CommitAsync([_ledger.CreateWrite(id, highest, out _)]);
        }

        var expected = 1L;
        await foreach (var page in reader.ReadAsync(write.Id, 1, long.MaxValue, default))
            foreach (var stored in page)
                Require(stored.SequenceNr == expected++, "JournalsHaveNoHoles", $"'{id}' lacks the event before {stored.SequenceNr}");
    }

    /// <summary>
    /// If a node currently runs as its own cluster (<c>SoloNode</c>), writes new events there, and resumes a projection from an offset of
    /// the original cluster. The projection must get those events. The offset may be rejected as unknown instead, but only if that node has
    /// no event at the offset.
    /// </summary>
    private async Task CheckRestoredClusterAsync(ProgramProcess program)
    {
        var soloNode = programs.Cluster.Nodes.Select(node => node.SoloNode).FirstOrDefault(node => node is { IsRunning: true });
        if (soloNode is null) return;
        using var client = programs.Connect(program, programs.Cluster, soloNode);
        var store = client.Store;
        await KeepWritingAsync(store, s_ids[0]);
        var queries = new JournalQueries(store, s_keys, isLive: false);
        var offset = _projections[0].Offset;
        var id = $"alone {_ledger.LastSerial}";
        var write = _ledger.CreateWrite(id, 0, out var events);
        await new RecordCommitter(store, s_keys).CommitAsync([write]);
        await write.Task;
        List<FoundEvent> all = [];
        await foreach (var page in queries.ByTagAsync(null, 0)) all.AddRange(page);
        all.FindAll(found => found.PersistenceId == id).ForEach(RecordOffset);
        try
        {
            var count = 0;
            await foreach (var page in queries.ByTagAsync(null, offset)) count += page.Count(found => found.PersistenceId == id);
            Require(count == events.Length, "ProjectionsMissNothing", $"{soloNode.Name} has events that offset {offset} passes");
        }
        catch (UnknownOffsetException)
        {
            Require(
                all.TrueForAll(found => found.Offset != offset), "ProjectionsMissNothing", $"{soloNode.Name} refuses its offset {offset}");
        }
    }

    /// <summary>The durable state of a projection.</summary>
    private sealed record Projection(string? Tag)
    {
        public long Offset { get; set; }

        public HashSet<(string Id, long SequenceNr)> Seen { get; } = [];
    }
}
