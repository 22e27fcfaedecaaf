using System.Diagnostics;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Journal.Changes;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>Checks that a <see cref="JournalChange"/> is meant for this cluster, and applies its step.</summary>
internal static class JournalChangeApplier
{
    private static readonly Rejection s_noSpace = new(
        GrpcCode.FailedPrecondition,
        "actorquorum: projections still need these events, and the store has no room for their copies; see `aq journal projections`, "
        + "let them catch up or remove them, and delete again");

    /// <summary>Returns the feature level that the step needs.</summary>
    public static int GetLevel(this JournalChange change) => change.Step switch
    {
        AnnounceErasureStep or AwaitRepairStep => FeatureLevel.JournalLosses,
        UpdateSlotStep or ReleaseRetainedEventsStep => FeatureLevel.Projections,
        _ => FeatureLevel.IdRecords,
    };

    /// <exception cref="InvalidDataException">A stored value is corrupt. The index is then unchanged.</exception>
    public static WriteOutcome Apply(this JournalChange change, IKeyIndex index, long revision, int level, long? skippedTo)
    {
        var context = new JournalChangeContext(index, change.Keys, revision, index.FindAssignment(change.Keys.Share.Span), change.RaftId)
        {
            HasProjections = level >= FeatureLevel.Projections, RecordsDroppedEvents = level >= FeatureLevel.JournalLosses,
            SkippedTo = skippedTo, AvailableBytes = change.AvailableBytes,
        };

        // A restored cluster rejects all steps until it is accepted back into the journal, except the step that detaches it from the
        // journal.
        var isIntendedCluster = (context.Share?.Id ?? 0) == change.ShareId && !context.IsRestored;
        if (!isIntendedCluster && change.Step is not DetachRestoredClusterStep) return new(JournalRoutingGuard.Misrouted);
        var result = change.Step switch
        {
            StoreIdRecordStep step => IdRecordSteps.Apply(step, context),
            DeleteEventsStep step => IdRecordSteps.Apply(step, context),
            ReleaseDependenciesStep step => IdRecordSteps.Apply(step, context),
            BeginErasureStep step => IdRecordSteps.Apply(step, context),
            AnnounceErasureStep step => IdRecordSteps.Apply(step, context),
            AwaitRepairStep step => IdRecordSteps.Apply(step, context),
            SettleSlicesStep step => ShareSteps.Apply(step, context),
            DetachRestoredClusterStep step => ShareSteps.Apply(step, context),
            UpdateSlotStep step => SlotSteps.Apply(step, context),
            ReleaseRetainedEventsStep step => SlotSteps.Apply(step, context),
            _ => throw new UnreachableException(),
        };
        if (result == ChangeResult.NoSpace) return new(s_noSpace);
        byte[] response = [(byte)result];
        return new(null, new(response.Length, response), context.HasChanged);
    }
}
