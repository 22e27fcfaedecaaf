namespace ActorQuorum.Etcd;

/// <summary>The error messages that a client must recognize.</summary>
internal static class EtcdErrors
{
    /// <summary>The trailer that explains one of etcd's fixed messages, in UTF-8.</summary>
    public const string ReasonTrailer = "actorquorum-reason-bin";

    /// <summary>A reason for a timeout, which does not mean that the quorum is lost.</summary>
    public const string IndexDamaged = "the key index on this member's disk is damaged";

    public const string Compacted = "etcdserver: mvcc: required revision has been compacted";
    public const string NoLeader = "etcdserver: no leader";
    public const string Denied = "etcdserver: permission denied";
    public const string LoginFailed = "etcdserver: authentication failed, invalid user ID or password";
    public const string TooManyRequests = "etcdserver: too many requests";
    public const string Malformed = "grpc: error unmarshalling request: the bytes are not a valid message of this kind";
    public const string NoSpace = "etcdserver: mvcc: database space exceeded";
    public const string NoSuchLease = "etcdserver: requested lease not found";
    public const string NoUser = "etcdserver: user name is empty";
    public const string OldCredentials = "etcdserver: revision of auth store is old";
    public const string BadToken = "etcdserver: invalid auth token";

    /// <summary>The start of each message that reports a successful write without its answer.</summary>
    public const string TookEffect = "actorquorum: the request took effect";

    public const string SessionExpired =
        "actorquorum: the write session has expired, so an earlier attempt may or may not have taken effect";

    public const string OtherCluster = "actorquorum: try again: the call is meant for another cluster";

    public const string NeedsUpgrade = "actorquorum: the request needs a higher feature level; upgrade all members";

    public const string TooManyKeys = "actorquorum: the cluster holds too many idempotency keys; retry when older ones have expired";

    /// <summary>Follows a member's name in each message that reports the progress of its start.</summary>
    public const string Starting = " is starting: ";

    public static bool IsStarting(string message) => message.Contains(Starting, StringComparison.Ordinal);

    public static bool IsNotPermitted(string message) =>
        Array.Exists([Denied, LoginFailed, NoUser, BadToken], error => message.Contains(error, StringComparison.Ordinal));

    public static bool IsIndexDamaged(string message) => message.Contains(IndexDamaged, StringComparison.Ordinal);
}
