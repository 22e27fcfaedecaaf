using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Growth;

/// <summary>
/// Turns the restored backups of all clusters into a journal of its own. The new map follows from its arguments alone, so each cluster can
/// be restored on another machine, and none needs to reach the others.
/// </summary>
internal static class JournalSeparation
{
    /// <param name="store">One restored cluster.</param>
    /// <param name="keys">The journal.</param>
    /// <param name="endpoints">The new endpoints of each cluster, by its name.</param>
    /// <param name="backup">Tells this backup from others of the journal.</param>
    /// <param name="cancellationToken">Stops the work.</param>
    /// <returns>False if the cluster is below the feature level of records.</returns>
    public static async Task<bool> TrySeparateAsync(
        QuorumStore store, PersistenceKeys keys, IReadOnlyDictionary<string, string> endpoints, string backup,
        CancellationToken cancellationToken)
    {
        var part = new JournalRouter(new(new Dictionary<string, QuorumStore> { ["restored"] = store }), keys).Open(new(0, "restored", ""));
        var share = part.FindShare((await part.ReadShareAsync(store, cancellationToken).AnyContext()).Found);
        if (share is null || await part.ReadMapAsync(cancellationToken).AnyContext() is not { } map) return true;
        var origin = $"{backup} {string.Join(' ', map.Clusters.Select(cluster => endpoints[cluster.Name]))}";
        var separate = map.WithClusters(map.Clusters.Select(next => new JournalCluster(NewId(next), next.Name, endpoints[next.Name])));
        var step = new Separation(share.Id, separate.Clusters[map.Find(share.Id)].Id, separate);
        var result = await part.TryChangeAsync(step, cancellationToken).AnyContext();
        return result == ChangeResult.Outdated
            ? throw new QuorumException(QuorumError.Refused, "the cluster is not freshly restored, so it stays in its journal")
            : result is not null;

        long NewId(JournalCluster cluster) =>
            BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{origin} {keys.Prefix} {cluster.Name}"))) | 1;
    }
}
