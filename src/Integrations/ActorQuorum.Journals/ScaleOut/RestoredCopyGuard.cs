using ActorQuorum.Etcd;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.ScaleOut;

/// <summary>
/// Prevents an operator from accepting a restored cluster into a multi-cluster journal when it is only a copy whose original still runs. A
/// copy has the original's map (the list of the journal's clusters), so accepting it would modify the original's clusters. Only the
/// endpoints and the clusters that the operator has named can distinguish a copy from a replacement.
/// </summary>
internal static class RestoredCopyGuard
{
    /// <summary>Throws unless the restored cluster is evidently a replacement for its original.</summary>
    /// <param name="router">A router that also follows the map of a restored cluster.</param>
    /// <param name="topology">The newest map of all clusters.</param>
    /// <param name="accepted">The name of the cluster that is being accepted.</param>
    /// <param name="isDeclared">Whether the caller already knows that the cluster is a replacement, for example from new endpoints.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    public static async Task RequireNoCopyAsync(
        JournalRouter router, JournalTopology topology, string accepted, bool isDeclared, CancellationToken cancellationToken)
    {
        // Fail if the endpoints of another cluster lead to an instance that was itself replaced earlier. Accepting sends the newest map to
        // all clusters, after which that instance would no longer look outdated, and would serve again.
        foreach (var other in topology.Clusters.Where(cluster => cluster.Name != accepted))
        {
            var assignment = await router.RefreshMapAsync(other, cancellationToken).AnyContext();
            if (await other.Replacement.IsReplacedAsync(assignment, cancellationToken).AnyContext()) throw ClusterErrors.Replaced(other);
        }

        var named = topology.Clusters.Where(cluster => router.Connections.IsConfigured(cluster.Name)).ToList();
        var belongs = await Task.WhenAll(named.Select(cluster => BelongsAsync(router, cluster, cancellationToken))).AnyContext();

        // "named" are the clusters whose endpoints the operator has given. Accept if the caller has declared a replacement, if a named
        // cluster demonstrably belongs to the journal, or if all clusters are named, so that no endpoints from the map are used.
        if (isDeclared || belongs.Contains(true) || named.Count == topology.Clusters.Length) return;
        throw new QuorumException(
            QuorumError.Refused,
            "the restored cluster is not at its recorded endpoints. It could be a copy, whose map leads to the clusters of the original. "
            + "If it replaces its original, pass its new endpoints, or name the other clusters. "
            + "For a copy, use `aq journal restore --copy`");
    }

    /// <summary>Whether a cluster has a slice assignment in the journal, and has been neither restored nor replaced.</summary>
    public static async Task<bool> IsServingAsync(JournalClusterClient cluster, CancellationToken cancellationToken)
    {
        var found = await cluster.ReadAssignmentAsync(cancellationToken).AnyContext();
        return cluster.FindValidAssignment(found) is { } assignment
            && !await cluster.Replacement.IsReplacedAsync(assignment, cancellationToken).AnyContext();
    }

    /// <summary>
    /// Whether a cluster that the operator has named serves the journal, or is at the endpoints in the map. Throws if its original still
    /// serves at those endpoints.
    /// </summary>
    private static async Task<bool> BelongsAsync(JournalRouter router, JournalClusterClient cluster, CancellationToken cancellationToken)
    {
        if (await IsServingAsync(cluster, cancellationToken).AnyContext()) return true;
        var own = await cluster.ReadAssignmentAsync(cancellationToken).AnyContext();
        if (router.Connections.FindRecorded(cluster.MapEntry) is not { } recorded) return false;
        var original = new JournalRouter(recorded, router.Keys).Open(cluster.MapEntry);
        RangeResponse found;
        try
        {
            found = await original.ReadAssignmentAsync(cancellationToken).AnyContext();
        }
        catch (QuorumException e) when (e.Error != QuorumError.Refused)
        {
            // The original is unreachable, so assume that it has stopped.
            return false;
        }

        // Equal Raft cluster IDs mean that the map's endpoints lead to the named cluster itself.
        if (original.GetRaftClusterId(found) == cluster.GetRaftClusterId(own)) return true;
        var isServing = original.FindValidAssignment(found)?.Id == cluster.MapEntry.Id;
        if (!isServing) return false;
        throw new QuorumException(
            QuorumError.Refused,
            $"cluster '{cluster.Name}' still serves the journal at {cluster.MapEntry.Endpoints}. Stop it before you replace it. "
            + "For a copy, use `aq journal restore --copy`");
    }
}
