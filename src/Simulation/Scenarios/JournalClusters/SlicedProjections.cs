using ActorQuorum.Journals;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Programs;
using static ActorQuorum.TestKit.Programs.EventLedger;

namespace ActorQuorum.Proofs.JournalClusters;

/// <summary>
/// The read workload of <see cref="JournalClustersRun"/>: live journal queries that stop at random and resume from their stored offset.
/// Each must receive its events exactly once, in order for each persistence ID, while slices (hash partitions of the persistence IDs) move
/// between clusters.
/// </summary>
internal sealed class SlicedProjections(ClusterSet clusters, EventLedger ledger)
{
    private readonly List<Projection> _all = [];
    private HashSet<string> _listedIds = [];

    public bool IsStopping { get; set; }

    /// <summary>
    /// Describes an event or ID that a projection has not yet received, or returns null if all projections have caught up.
    /// </summary>
    public string? FindMissing()
    {
        foreach (var (id, sequenceNr, hasTag) in ledger.Kept)
        {
            if (!_listedIds.Contains(id)) return $"the list of ids lacks '{id}'";
            if (_all.Find(projection => projection.Wants(id, hasTag) && !projection.Seen.Contains((id, sequenceNr))) is { } lacking)
                return $"{lacking.Name} lacks event {sequenceNr} of '{id}'";
        }

        return null;
    }

    public void Start()
    {
        _all.Add(new("projection of all", null, SliceRange.All, null));
        _all.Add(new("projection of one id", null, SliceRange.All, ledger.ChooseId()));
        _all.AddRange(Enumerable.Range(0, 2).Select(i => new Projection($"worker {i}", Tag, SliceRange.ForWorker(i, 2), null)));
        foreach (var projection in _all)
        {
            // A projection that starts late must catch up across many slice moves at once.
            var startsAt = clusters.Random.OneIn(2) ? TimeSpan.Zero : clusters.Random.Below(TimeSpan.FromSeconds(10));
            clusters.Start(projection.Name, program =>
            {
                var router = program.CreateRouter(configuresAll: clusters.Random.OneIn(2));
                return () => clusters.All[0].Now < startsAt ? Task.CompletedTask : RequireServedAsync(ProjectAsync(router, projection));
            });
        }

        clusters.Start("list of ids", program => () => RequireServedAsync(ListAsync(program.CreateRouter(configuresAll: false))));
    }

    /// <summary>Checks that moving slices never causes a query to be rejected.</summary>
    private static async Task RequireServedAsync(Task query)
    {
        try
        {
            await query;
        }
        catch (QuorumException e) when (e.Error == QuorumError.Refused)
        {
            Require(false, "MovesFailNoRequest", $"{e.Message}");
        }
    }

    private async Task ListAsync(JournalRouter router)
    {
        _listedIds = [];
        await foreach (var page in new MultiClusterQueries(router, IsLive: true).PersistenceIdsAsync())
            foreach (var id in page.Where(ledger.Ids.Contains))
                Require(_listedIds.Add(id), "ProjectionsMissNothing", $"'{id}' is listed twice");
    }

    private async Task ProjectAsync(JournalRouter router, Projection projection)
    {
        var queries = new MultiClusterQueries(router, IsLive: true) { Slices = projection.Slices };
        var position = JournalPosition.Parse(projection.Offset)!;
        var pages = projection.Id is { } only
            ? queries.ByPersistenceIdAsync(only, position.GetOffset(0) + 1, long.MaxValue)
            : queries.ByTagAsync(projection.Tag, position);
        await foreach (var page in pages)
        {
            foreach (var found in page)
            {
                projection.Offset = found.OffsetText;
                if (ledger.Ids.Contains(found.PersistenceId)) Add(projection, found);
                if (!IsStopping && clusters.Random.OneIn(32)) return;
            }
        }
    }

    private void Add(Projection projection, FoundEvent found)
    {
        var key = (found.PersistenceId, found.Event.SequenceNr);
        ledger.Observe(key.PersistenceId, found.Event);
        var isInOrder = !projection.Seen.Any(seen => seen.Id == key.PersistenceId && seen.SequenceNr >= key.SequenceNr);
        Require(isInOrder, "ProjectionsMissNothing", $"{projection.Name} gets {key} again, or out of order");
        Require(projection.Wants(key.PersistenceId, hasTag: true), "ProjectionsMissNothing", $"{projection.Name} gets the foreign {key}");
        projection.Seen.Add(key);
    }

    /// <summary>The durable state of a projection.</summary>
    private sealed record Projection(string Name, string? Tag, SliceRange Slices, string? Id)
    {
        public string Offset { get; set; } = "0";

        public HashSet<(string Id, long SequenceNr)> Seen { get; } = [];

        /// <summary>
        /// Whether an event matches this projection's persistence ID, tag and slices. A null ID or tag matches every event.
        /// </summary>
        public bool Wants(string id, bool hasTag) =>
            (Id ?? id) == id && (Tag is null || hasTag) && Slices.Contains(SliceRange.GetSlice(id));
    }
}
