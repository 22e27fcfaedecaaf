using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.ScaleOut;

/// <summary>
/// Turns the restored backups of a multi-cluster journal into an independent journal, for <c>aq journal restore</c>, by giving each cluster
/// a new ID and new endpoints. The IDs are a hash of the arguments, so each cluster can be restored on a different machine without
/// contacting the others.
/// </summary>
internal static class JournalSeparation
{
    /// <summary>Detaches one restored cluster from its original journal.</summary>
    /// <param name="store">One restored cluster.</param>
    /// <param name="keys">The journal's key layout.</param>
    /// <param name="endpoints">The new endpoints of each cluster, by its name.</param>
    /// <param name="backup">Text that distinguishes this backup from other backups of the journal.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public static async Task SeparateAsync(
        QuorumStore store, PersistenceKeys keys, IReadOnlyDictionary<string, string> endpoints, string backup,
        CancellationToken cancellationToken)
    {
        // Create a client for this one cluster. Its name is a placeholder, and its ID (zero) and endpoints are not needed.
        var router = new JournalRouter(new(new Dictionary<string, QuorumStore> { ["restored"] = store }), keys);
        var cluster = router.Open(new(0, "restored", ""));

        // A cluster without a slice assignment belongs to no multi-cluster journal, so there is nothing to detach.
        var assignment = cluster.FindAssignment(await cluster.ReadAssignmentAsync(cancellationToken, store).AnyContext());
        if (assignment is null || await cluster.ReadMapAsync(cancellationToken).AnyContext() is not { } map) return;
        var origin = $"{backup} {string.Join(' ', map.Clusters.Select(entry => endpoints[entry.Name]))}";
        var separate = map.WithClusters(map.Clusters.Select(old => new JournalCluster(NewId(old), old.Name, endpoints[old.Name])));
        var step = new DetachRestoredClusterStep(assignment.Id, separate.Clusters[map.Find(assignment.Id)].Id, separate);
        if (await cluster.ChangeAsync(step, cancellationToken).AnyContext() == ChangeResult.Outdated)
            throw new QuorumException(QuorumError.Refused, "the cluster is not freshly restored, so it stays in its journal");

        // Setting the lowest bit keeps the ID from being zero.
        long NewId(JournalCluster entry) =>
            BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{origin} {keys.Prefix} {entry.Name}"))) | 1;
    }
}
