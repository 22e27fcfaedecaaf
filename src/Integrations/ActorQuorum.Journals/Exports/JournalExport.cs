using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Exports;

/// <summary>
/// Implements <c>aq journal export</c>: reads everything that the journal's actors would recover, while those actors keep running.
/// </summary>
/// <remarks>
/// The export is not taken at a single revision, so it makes each persistence ID consistent separately, keeping one
/// <see cref="IdExport"/> per ID in memory:
/// <list type="number">
/// <item>Export the events of all IDs in offset order.</item>
/// <item>Add the IDs that this scan has not seen, such as those with only snapshots.</item>
/// <item>For each ID, export the events written since the scan, its snapshots, and a trailer that describes its deleted events.</item>
/// <item>Read the ID's <see cref="IdRecord"/> again. Repeat the previous step if a concurrent delete or a
/// move to another cluster has interfered, and fail if an erasure or a restore has replaced the ID's history.</item>
/// </list>
/// </remarks>
internal sealed class JournalExport(JournalRouter router, MultiClusterSnapshots snapshots)
{
    private const int MaxConcurrentIds = 16;
    private const string UnknownIdMessage = "this is the SHA-256 hash of a long persistence ID whose text is not stored. Export it by name";

    private readonly Dictionary<string, IdExport> _ids = [];

    /// <summary>
    /// The reason for each persistence ID that cannot be recovered, and therefore will not be recoverable after an import either.
    /// </summary>
    public ConcurrentDictionary<string, string> Problems { get; } = [];

    public async IAsyncEnumerable<ExportItem> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var queries = new MultiClusterQueries(router, IsLive: false);
        await foreach (var page in queries.ByTagAsync(null, JournalPosition.Start, cancellationToken).AnyContext())
        {
            List<FoundEvent> events = [.. page];
            var unseen = events.Select(found => found.PersistenceId).Distinct().Where(id => !_ids.ContainsKey(id)).ToList();
            foreach (var id in unseen) _ids[id] = Open(id, cancellationToken);
            await Task.WhenAll(unseen.Select(id => _ids[id].BeginAsync())).AnyContext();
            foreach (var found in events.Where(found => _ids[found.PersistenceId].ShouldExport(found)))
                yield return _ids[found.PersistenceId].Add(found);
        }

        await foreach (var page in queries.PersistenceIdsAsync(cancellationToken).AnyContext())
            foreach (var id in page)
                _ids.TryAdd(id, Open(id, cancellationToken));
        await AddIdsWithoutEventsAsync(cancellationToken).AnyContext();
        foreach (var ids in _ids.Values.Chunk(MaxConcurrentIds))
        {
            var reading = ids.Select(id => id.FinishAsync().ToListAsync(cancellationToken).AsTask());
            foreach (var item in (await Task.WhenAll(reading).AnyContext()).SelectMany(items => items)) yield return item;
        }
    }

    public IAsyncEnumerable<ExportItem> ReadIdAsync(string persistenceId, CancellationToken cancellationToken) =>
        Open(persistenceId, cancellationToken).FinishAsync();

    private IdExport Open(string persistenceId, CancellationToken cancellationToken) =>
        new(router, snapshots, Problems, persistenceId, cancellationToken);

    private async Task AddIdsWithoutEventsAsync(CancellationToken cancellationToken)
    {
        var hashed = _ids.Keys.Select(KeyName.Of).Where(id => id.IsHashed).Select(id => new Bytes(id.Memory)).ToHashSet();
        var ids = new MultiClusterBrowser(snapshots.Router).ListSnapshotIdsAsync()
            .Concat(new MultiClusterBrowser(router).ListMovedIdsAsync());
        await foreach (var id in ids.AnyContext())
        {
            if (id.IsHashed && hashed.Contains(new(id.Memory))) continue;
            if ((id.Text ?? await FindLongIdAsync(id).AnyContext()) is { } text) _ids.TryAdd(text, Open(text, cancellationToken));
            else Problems[Convert.ToHexStringLower(id.Span[1..])] = UnknownIdMessage;
        }
    }

    private async Task<string?> FindLongIdAsync(KeyName id)
    {
        var listed = await snapshots.Router.RunAsync(
            topology => snapshots.ListMetadataAsync(topology, id, SnapshotCriteria.All, default), default)
            .AnyContext();
        return listed.Select(snapshot => snapshot.Manifest.LongId).FirstOrDefault(text => text.Length > 0);
    }
}
