namespace ActorQuorum.Etcd;

/// <summary>
/// The kind of a server error, which <see cref="EtcdErrors"/> derives from the error message. Clients use it to decide whether to retry,
/// fail over or log in again, because gRPC status codes are too coarse for that.
/// </summary>
internal enum ErrorCode
{
    Other,

    /// <summary>The node has no leader, or has just lost it. The request had no effect.</summary>
    NoLeader,

    /// <summary>The node rejects a login or a stream for a temporary reason.</summary>
    TryAgain,
    /// <summary>The node was removed from its cluster, or has not been added yet.</summary>
    NoCluster,
    /// <summary>The call was meant for a different cluster.</summary>
    OtherCluster,

    /// <summary>An internal server error. If the request was a write, it may have taken effect.</summary>
    Internal,

    /// <summary>A write succeeded, but its response was too large to cache for a retry.</summary>
    TookEffect,
    /// <summary>The cluster no longer remembers whether an earlier attempt of this write took effect.</summary>
    SessionExpired,
    NeedsUpgrade,
    Compacted,
    NoSuchKey,
    NoSuchLease,
    Malformed,
    TooLarge,
    TooManyRequests,
    /// <summary>The cluster holds too many idempotency keys.</summary>
    TooManyKeys,
    /// <summary>A different request has used the idempotency key.</summary>
    KeyReused,
    NoSpace,
    Denied,
    LoginFailed,
    NoUser,
    OldToken,

    /// <summary>Any other error that is specific to ActorQuorum and has no equivalent in etcd.</summary>
    OtherActorQuorumError,
    Starting,
    IndexCorrupt,
}
