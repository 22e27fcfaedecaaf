using ActorQuorum.Etcd;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Growth;

/// <summary>
/// Tells a restored cluster that replaces its original from a copy beside it. Both have the same map, and it leads to the clusters of the
/// original. So only the addresses can tell, and what the operator has named.
/// </summary>
internal static class CopyCheck
{
    /// <param name="router">A router that takes any map.</param>
    /// <param name="view">The newest map of all clusters.</param>
    /// <param name="accepted">The name of the cluster that is being accepted.</param>
    /// <param name="isDeclared">Whether the operator has said in another way that this is a replacement.</param>
    /// <param name="cancellationToken">Stops the check.</param>
    public static async Task RequireNoCopyAsync(
        JournalRouter router, JournalView view, string accepted, bool isDeclared, CancellationToken cancellationToken)
    {
        // The newest map would let a replaced cluster serve again.
        foreach (var other in view.Parts.Where(part => part.Name != accepted))
        {
            var share = await router.LearnAsync(other, cancellationToken).AnyContext();
            if (await other.Replacement.IsReplacedAsync(share, cancellationToken).AnyContext()) throw ClusterErrors.Replaced(other);
        }

        var named = view.Parts.Where(part => router.Links.IsNamed(part.Name)).ToList();
        var belongs = await Task.WhenAll(named.Select(part => BelongsAsync(router, part, cancellationToken))).AnyContext();
        if (isDeclared || belongs.Contains(true) || named.Count == view.Parts.Length) return;
        throw new QuorumException(
            QuorumError.Refused,
            "the restored cluster is not at its recorded endpoints. It could be a copy, whose map leads to the clusters of the original. "
            + "If it replaces its original, pass its new endpoints, or name the other clusters. "
            + "For a copy, use `aq journal restore --copy`");
    }

    /// <summary>Whether a cluster has a share, and is neither restored nor replaced.</summary>
    public static async Task<bool> IsServingAsync(JournalPart part, CancellationToken cancellationToken)
    {
        var (found, _) = await part.ReadShareAsync(part.Unqueued, cancellationToken).AnyContext();
        var share = part.FindShare(found);
        return share?.RaftId == part.GetRaftId(found) && !await part.Replacement.IsReplacedAsync(share, cancellationToken).AnyContext();
    }

    /// <summary>Whether a named cluster serves the journal, or is where the map expects it. Throws if its original serves.</summary>
    private static async Task<bool> BelongsAsync(JournalRouter router, JournalPart part, CancellationToken cancellationToken)
    {
        if (await IsServingAsync(part, cancellationToken).AnyContext()) return true;
        var (own, _) = await part.ReadShareAsync(part.Unqueued, cancellationToken).AnyContext();
        if (router.Links.FindRecorded(part.Cluster) is not { } recorded) return false;
        var former = new JournalRouter(recorded, router.Keys).Open(part.Cluster);
        RangeResponse found;
        try
        {
            (found, _) = await former.ReadShareAsync(former.Unqueued, cancellationToken).AnyContext();
        }
        catch (QuorumException e) when (e.Error != QuorumError.Refused)
        {
            // It has stopped, as far as this machine can tell.
            return false;
        }

        if (former.GetRaftId(found) == part.GetRaftId(own)) return true;
        var isServing = former.FindShare(found) is { } share && share.Id == part.Cluster.Id && share.RaftId == former.GetRaftId(found);
        if (!isServing) return false;
        throw new QuorumException(
            QuorumError.Refused,
            $"cluster '{part.Name}' still serves the journal at {part.Cluster.Endpoints}. Stop it before you replace it. "
            + "For a copy, use `aq journal restore --copy`");
    }
}
