using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// Rejects the writes of a journal plugin that does not keep the persistence IDs' records (<see cref="IdRecord"/>), because a recovery
/// relies on those records to notice an erasure or a restore. Clients do not name their release, so the server recognizes such a plugin by
/// its requests. The state machine still applies them, because they occur in stored logs. Each check returns null if the request may
/// proceed.
/// </summary>
internal static class OutdatedPluginGuard
{
    public static Rejection Outdated { get; } = new(
        GrpcCode.FailedPrecondition,
        "actorquorum: the application's journal plugin is too old for this cluster; update its ActorQuorum packages");

    public static Rejection? CheckAppend(ReadOnlySpan<byte> request) =>
        AppendApplier.GetLevel(request) < FeatureLevel.IdRecords ? Outdated : null;

    public static Rejection? CheckTxn(TxnFields txn)
    {
        if (txn.MaxPuts == 0) return null;
        foreach (var compare in txn.Body.Compares)
            if (JournalRoutingGuard.IsLastWriteKey(compare.Interval.Start.Span))
                return Outdated;
        return null;
    }
}
