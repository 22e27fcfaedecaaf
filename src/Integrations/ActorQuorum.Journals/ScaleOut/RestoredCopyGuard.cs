using ActorQuorum.Etcd;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.ScaleOut;

/// <summary>
/// Prevents an operator from accepting a restored cluster into a multi-cluster journal when it is only a copy whose original still runs. A
/// copy has the original's map (the list of the journal's clusters), so accepting it would modify the original's clusters. Only the
/// endpoints and the clusters that the operator has named can distinguish a copy from a replacement.
/// </summary>
/// <remarks>
/// A view (<c>JournalView</c>) is one version of the journal's map, and has a client for each cluster, called a part (<c>JournalPart</c>).
/// A cluster's share is the key that stores its identity, its slices and its map version.
/// </remarks>
internal static class RestoredCopyGuard
{
    /// <summary>Throws unless the restored cluster is evidently a replacement for its original.</summary>
    /// <param name="router">A router that also follows the map of a restored cluster.</param>
    /// <param name="view">The newest map of all clusters.</param>
    /// <param name="accepted">The name of the cluster that is being accepted.</param>
    /// <param name="isDeclared">Whether the caller already knows that the cluster is a replacement, for example from new endpoints.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    public static async Task RequireNoCopyAsync(
        JournalRouter router, JournalView view, string accepted, bool isDeclared, CancellationToken cancellationToken)
    {
        // Fail if the endpoints of another cluster lead to an instance that was itself replaced earlier. Accepting sends the newest map to
        // all clusters, after which that instance would no longer look outdated, and would serve again.
        foreach (var other in view.Parts.Where(part => part.Name != accepted))
        {
            var share = await router.RefreshMapAsync(other, cancellationToken).AnyContext();
            if (await other.Replacement.IsReplacedAsync(share, cancellationToken).AnyContext()) throw ClusterErrors.Replaced(other);
        }

        var named = view.Parts.Where(part => router.Connections.IsConfigured(part.Name)).ToList();
        var belongs = await Task.WhenAll(named.Select(part => BelongsAsync(router, part, cancellationToken))).AnyContext();

        // "named" are the clusters whose endpoints the operator has given. Accept if the caller has declared a replacement, if a named
        // cluster demonstrably belongs to the journal, or if all clusters are named, so that no endpoints from the map are used.
        if (isDeclared || belongs.Contains(true) || named.Count == view.Parts.Length) return;
        throw new QuorumException(
            QuorumError.Refused,
            "the restored cluster is not at its recorded endpoints. It could be a copy, whose map leads to the clusters of the original. "
            + "If it replaces its original, pass its new endpoints, or name the other clusters. "
            + "For a copy, use `aq journal restore --copy`");
    }

    /// <summary>Whether a cluster has a slice assignment in the journal, and has been neither restored nor replaced.</summary>
    public static async Task<bool> IsServingAsync(JournalPart part, CancellationToken cancellationToken)
    {
        var (found, _) = await part.ReadShareAsync(part.Unqueued, cancellationToken).AnyContext();

        // The share (the cluster's slice assignment) records the Raft cluster ID, which a restore changes.
        var share = part.FindShare(found);
        return share?.RaftId == part.GetRaftId(found) && !await part.Replacement.IsReplacedAsync(share, cancellationToken).AnyContext();
    }

    /// <summary>
    /// Whether a cluster that the operator has named serves the journal, or is at the endpoints in the map. Throws if its original still
    /// serves at those endpoints.
    /// </summary>
    private static async Task<bool> BelongsAsync(JournalRouter router, JournalPart part, CancellationToken cancellationToken)
    {
        if (await IsServingAsync(part, cancellationToken).AnyContext()) return true;
        var (own, _) = await part.ReadShareAsync(part.Unqueued, cancellationToken).AnyContext();
        if (router.Connections.FindRecorded(part.Cluster) is not { } recorded) return false;
        var original = new JournalRouter(recorded, router.Keys).Open(part.Cluster);
        RangeResponse found;
        try
        {
            (found, _) = await original.ReadShareAsync(original.Unqueued, cancellationToken).AnyContext();
        }
        catch (QuorumException e) when (e.Error != QuorumError.Refused)
        {
            // The original is unreachable, so assume that it has stopped.
            return false;
        }

        // Equal Raft cluster IDs mean that the map's endpoints lead to the named cluster itself.
        if (original.GetRaftId(found) == part.GetRaftId(own)) return true;
        var isServing = original.FindShare(found) is { } share && share.Id == part.Cluster.Id && share.RaftId == original.GetRaftId(found);
        if (!isServing) return false;
        throw new QuorumException(
            QuorumError.Refused,
            $"cluster '{part.Name}' still serves the journal at {part.Cluster.Endpoints}. Stop it before you replace it. "
            + "For a copy, use `aq journal restore --copy`");
    }
}
