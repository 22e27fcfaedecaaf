namespace ActorQuorum.Etcd;

/// <summary>
/// The server error messages that clients must recognize, and their mapping to an <see cref="ErrorCode"/>. As in etcd, errors are
/// identified by their text, and this class keeps that text matching in one place.
/// </summary>
internal static class EtcdErrors
{
    /// <summary>The gRPC trailer that adds a detailed reason, in UTF-8, to one of etcd's fixed messages.</summary>
    public const string ReasonTrailer = "actorquorum-reason-bin";

    /// <summary>The reason given for a timeout that is caused by local corruption rather than by a lost quorum.</summary>
    public const string IndexCorrupt = "the key index on this member's disk is damaged";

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

    public const string NoMemory =
        "actorquorum: there is no memory for the answer now (limits.client-memory); "
        + "ask for fewer keys at a time, or retry the request later";

    /// <summary>The start of each message that reports a successful write whose response is not available.</summary>
    public const string TookEffect = "actorquorum: the request took effect";

    public const string SessionExpired =
        "actorquorum: the write session has expired, so an earlier attempt may or may not have taken effect";

    public const string OtherCluster = "actorquorum: try again: the call is meant for another cluster";

    public const string NeedsUpgrade = "actorquorum: the request needs a higher feature level; upgrade all members";

    public const string TooManyKeys = "actorquorum: the cluster holds too many idempotency keys; retry when older ones have expired";

    public const string KeyReused = "actorquorum: this idempotency key was used for a different request; give each write its own key";

    /// <summary>Follows the member's name in each message that reports a member's startup progress.</summary>
    public const string Starting = " is starting: ";

    /// <summary>
    /// The first matching row wins. "server stopped" is deliberately absent, because it can be returned after a write was accepted.
    /// </summary>
    private static readonly (string Text, ErrorCode Code)[] s_table =
    [
        (NoLeader, ErrorCode.NoLeader), ("etcdserver: leader changed", ErrorCode.NoLeader),
        (OtherCluster, ErrorCode.OtherCluster), ("actorquorum: try again: ", ErrorCode.TryAgain),
        ("actorquorum: this node is not part of a cluster", ErrorCode.NoCluster), ("actorquorum: internal error", ErrorCode.Internal),
        (TookEffect, ErrorCode.TookEffect), (SessionExpired, ErrorCode.SessionExpired), (NeedsUpgrade, ErrorCode.NeedsUpgrade),
        (Compacted, ErrorCode.Compacted), ("etcdserver: key not found", ErrorCode.NoSuchKey), (NoSuchLease, ErrorCode.NoSuchLease),
        (Malformed, ErrorCode.Malformed), ("etcdserver: request is too large", ErrorCode.TooLarge), (NoSpace, ErrorCode.NoSpace),
        (TooManyRequests, ErrorCode.TooManyRequests), (TooManyKeys, ErrorCode.TooManyKeys), (KeyReused, ErrorCode.KeyReused),
        (Denied, ErrorCode.Denied), (LoginFailed, ErrorCode.LoginFailed), (NoUser, ErrorCode.NoUser),
        (BadToken, ErrorCode.OldToken), (OldCredentials, ErrorCode.OldToken),
        ("actorquorum: ", ErrorCode.OtherActorQuorumError), (Starting, ErrorCode.Starting), (IndexCorrupt, ErrorCode.IndexCorrupt),
    ];

    /// <summary>Classifies a message by its prefix only, because the rest can contain user-supplied text.</summary>
    public static ErrorCode Read(string? message)
    {
        foreach (var (text, code) in message is null ? [] : s_table)
            if (message!.StartsWith(text, StringComparison.Ordinal))
                return code;
        return ErrorCode.Other;
    }

    /// <summary>
    /// Whether one of the errors occurs anywhere in a message, such as one that starts with its source or lists several errors. The match
    /// can be a false positive, so never use it to decide to retry a write.
    /// </summary>
    public static bool Mentions(string? message, params ErrorCode[] codes) =>
        Array.Exists(s_table, row => codes.Contains(row.Code) && message?.Contains(row.Text, StringComparison.Ordinal) == true);

    public static bool IsStarting(string message) => Mentions(message, ErrorCode.Starting);

    /// <summary>Whether the request had no effect, and the client must log in again.</summary>
    public static bool NeedsLogin(string? message) => Read(message) is ErrorCode.OldToken or ErrorCode.NoUser;
}
