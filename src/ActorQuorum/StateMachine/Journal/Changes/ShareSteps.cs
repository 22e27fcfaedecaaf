using ActorQuorum.JournalFormats;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>Applies the journal steps that change a cluster's <see cref="SliceAssignment"/>.</summary>
internal static class ShareSteps
{
    public static ChangeResult Apply(SettleSlicesStep step, JournalChangeContext context)
    {
        if (context.Share is not { } share || share.Version != step.Version || share.RaftId != step.RaftId)
            return ChangeResult.Outdated;
        context.Put(context.Keys.Share, share.Settle().Encode());
        return ChangeResult.Done;
    }

    public static ChangeResult Apply(DetachRestoredClusterStep step, JournalChangeContext context)
    {
        // The share is this cluster's stored identity and assignment in the sharded journal. If it already has the new ID, this step is a
        // retry.
        if (context.Share is not { } share) return ChangeResult.Outdated;
        if (share.Id == step.Id && !context.IsRestored) return ChangeResult.Done;
        if (share.Id != step.FormerId || !context.IsRestored || share.Version != step.Map.Version) return ChangeResult.Outdated;
        var detached = SliceAssignment.Create(step.Map, step.Id, context.RaftId) with { Settled = share.Settled };
        context.Put(context.Keys.Share, detached.Encode());
        context.Put(context.Keys.Map, step.Map.Encode());
        return ChangeResult.Done;
    }
}
