using ActorQuorum.Etcd;

namespace ActorQuorum.AkkaHosting.Persistence.Access;

/// <summary>
/// Wraps a store error for the persistence plugins in an exception that names the failed operation and the persistence ID, and suggests a
/// remedy.
/// </summary>
internal static class StoreFailure
{
    public static QuorumException Explain(QuorumException cause, string action, string persistenceId)
    {
        var remedy = cause.Error switch
        {
            QuorumError.NoSpace =>
                " The store is full. Delete events or snapshots, raise the quota that is full, or free disk space."
                + " If deletes free nothing, `aq journal projections` shows which projection retains the events.",
            QuorumError.TooLarge => " Set max-write-size and chunk-size below the nodes' limits.request-size, or raise that limit.",
            _ when cause.Cause == FailureCause.CannotConnect => "",
            QuorumError.NoLeader or QuorumError.TimedOut or QuorumError.LeaderUnreachable when !EtcdErrors.IsStarting(cause.Message) =>
                " The cluster may have no quorum. Check that a majority of the nodes is running.",
            _ => "",
        };
        return new(cause.Error, $"Cannot {action} of '{persistenceId}': {cause.Message.TrimEnd('.')}.{remedy}", cause);
    }
}
