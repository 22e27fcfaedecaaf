namespace ActorQuorum.Etcd;

/// <summary>The meaning of an error's text. The statuses of gRPC are too coarse for a client's decisions.</summary>
internal enum ErrorCode
{
    Other,

    /// <summary>The node has no leader, or has just lost it. The request had no effect.</summary>
    NoLeader,

    /// <summary>The node rejects a login or a stream for a temporary reason.</summary>
    TryAgain,
    NoCluster,
    OtherCluster,

    /// <summary>A write may have taken effect.</summary>
    Internal,

    /// <summary>A write has succeeded, but its answer was too large to keep.</summary>
    TookEffect,
    SessionExpired,
    NeedsUpgrade,
    Compacted,
    NoSuchKey,
    NoSuchLease,
    Malformed,
    TooLarge,
    TooManyRequests,
    TooManyKeys,
    NoSpace,
    Denied,
    LoginFailed,
    NoUser,
    OldToken,

    /// <summary>Any other error that etcd does not have.</summary>
    NotOfEtcd,
    Starting,
    IndexDamaged,
}
