using ActorQuorum.JournalFormats;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>Applies a <see cref="MapChange"/> to the map and the share that this cluster stores.</summary>
internal static class MapChangeApplier
{
    /// <summary>Applies the step.</summary>
    /// <param name="change">The step, with the sender's map.</param>
    /// <param name="index">The key index.</param>
    /// <param name="revision">The new revision.</param>
    /// <param name="keepsSettled">
    /// Whether the feature level supports <see cref="SliceAssignment.Settled"/> (the slices whose metadata has been copied here from their
    /// former owners), which the new share must then keep.
    /// </param>
    /// <exception cref="InvalidDataException">The stored share is corrupt.</exception>
    public static WriteOutcome Apply(this MapChange change, IKeyIndex index, long revision, bool keepsSettled)
    {
        var share = index.FindAssignment(change.Keys.Share.Span);
        var hasData = index.Count(change.Keys.Data) > 0;
        var (map, raftId) = share is null ? ApplyToNewCluster(change, hasData) : ApplyToExistingShare(change, share, hasData);
        if (map is null) return new(null);
        var settled = keepsSettled ? share?.Settled : null;
        index.Put(change.Keys.Share.Span, (SliceAssignment.Create(map, change.Id, raftId) with { Settled = settled }).Encode(), revision);
        index.Put(change.Keys.Map.Span, map.Encode(), revision);
        return new(null, HasChanged: true);
    }

    /// <summary>
    /// Applies the step to a cluster that has no share yet. Returns the map and the Raft cluster ID to store, or a null map if the step
    /// does not apply. A cluster serves only if the stored Raft cluster ID is its own, so <see cref="MapStep.Rejoin"/> stores zero to make
    /// it wait for <see cref="MapStep.Accept"/>.
    /// </summary>
    private static (JournalMap? Map, long RaftId) ApplyToNewCluster(MapChange change, bool hasData)
    {
        if (change.Step is not (MapStep.Join or MapStep.Rejoin) || (hasData && change.Id != change.Map.JournalId)) return default;
        return (change.Map, change.Step == MapStep.Join ? change.RaftId : 0);
    }

    /// <summary>
    /// Like <see cref="ApplyToNewCluster"/>, for a cluster that has already joined. A stored Raft cluster ID that differs from
    /// <see cref="MapChange.RaftId"/> means that the cluster was restored.
    /// </summary>
    private static (JournalMap? Map, long RaftId) ApplyToExistingShare(MapChange change, SliceAssignment share, bool hasData)
    {
        if (share.JournalId != change.Map.JournalId || share.Id != change.Id || change.Map.Version < share.Version) return default;
        return change.Step switch
        {
            MapStep.Update or MapStep.Rejoin when change.Map.Version > share.Version => (change.Map, share.RaftId),
            MapStep.Accept when share.RaftId != change.RaftId => (change.Map, change.RaftId),

            // With leavesData, readers keep querying this cluster for the slices' earlier events. A restored cluster sets it even when
            // empty, because the restore may have lost events, and a recovery must query the cluster to detect that.
            MapStep.Seal when change.Map.NextMove is { } move && change.Map.Clusters[move.From].Id == change.Id =>
                (change.Map.SealNext(leavesData: hasData || share.RaftId != change.RaftId), share.RaftId),
            _ => default,
        };
    }
}
