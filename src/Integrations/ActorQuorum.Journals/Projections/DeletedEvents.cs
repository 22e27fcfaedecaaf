using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>Finds out whether a projection that starts from the beginning would lack events, because actors have deleted them.</summary>
/// <remarks>
/// The journal does not keep the tags of deleted events, so they count for every query. Only the state of Akka.Cluster.Sharding does not
/// count, because it deletes events in every application, and is no input of a read model.
/// </remarks>
internal static class DeletedEvents
{
    private const int FirstPageIds = 32;

    public static bool IsOfSharding(string persistenceId) =>
        persistenceId.StartsWith("/system/sharding/", StringComparison.Ordinal)
        || persistenceId.StartsWith("/sharding/", StringComparison.Ordinal);

    /// <summary>Whether any events of one cluster are deleted. This can read the records of all persistence IDs.</summary>
    public static async Task<bool> ExistAsync(JournalClusterClient cluster, CancellationToken cancellationToken)
    {
        // The key kind 'h' holds one record per persistence ID.
        var reader = cluster.Reader;
        var pages = reader.ReadPagesAsync(cluster.Keys.GetRange('h'), FirstPageIds, cancellationToken);
        await foreach (var head in pages.SelectMany(page => page).Where(AreIn).AnyContext())
        {
            var id = cluster.Keys.GetName(head.Key);
            var listed = id.IsHashed ? (await reader.GetAsync(cluster.Keys.Id(id), cancellationToken).AnyContext()).Entry : null;
            if (!IsOfSharding(id.Text ?? (listed is null ? "" : new PackedReader(listed).Text()))) return true;
        }

        return false;
    }

    /// <summary>Whether an ID's record says that events are deleted. A corrupt record counts as true.</summary>
    public static bool AreIn(KeyValue? head)
    {
        try
        {
            return IdRecord.Decode(head).DeletedTo > 0;
        }
        catch (InvalidDataException)
        {
            return true;
        }
    }
}
