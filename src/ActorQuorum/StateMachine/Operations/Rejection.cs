using ActorQuorum.Etcd;
using static ActorQuorum.StateMachine.Operations.GrpcCode;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// The reason why a request is rejected, as the gRPC status code and message that etcd clients expect. The rejection is the same on every
/// node, whether the client-facing server or the state machine detects the problem. Methods that return a nullable rejection return null on
/// success.
/// </summary>
/// <remarks>The results that are remembered for retries include these texts, so rewording one changes the replicated state.</remarks>
internal sealed record Rejection(int Code, string Error)
{
    public const int MaxResponseBytes = 512 << 20;

    public static Rejection NoKey { get; } = new(InvalidArgument, "etcdserver: key is not provided");

    /// <summary>The lease does not exist or has expired.</summary>
    public static Rejection NoSuchLease { get; } = new(NotFound, EtcdErrors.NoSuchLease);

    public static Rejection LeaseExists { get; } = new(FailedPrecondition, "etcdserver: lease already exists");

    /// <summary>The time to live is longer than <c>Index.LeaseTable.MaxTtlSeconds</c>.</summary>
    public static Rejection LeaseTooLong { get; } = new(OutOfRange, "etcdserver: too large lease TTL");

    /// <summary>A put sets <c>ignore_value</c> but also specifies a value.</summary>
    public static Rejection ValueProvided { get; } = new(InvalidArgument, "etcdserver: value is provided");

    /// <summary>A put sets <c>ignore_lease</c> but also specifies a lease.</summary>
    public static Rejection LeaseProvided { get; } = new(InvalidArgument, "etcdserver: lease is provided");

    /// <summary>
    /// A put sets <c>ignore_value</c> or <c>ignore_lease</c> for a missing key. etcd also uses this error for an empty txn operation.
    /// </summary>
    public static Rejection NoSuchKey { get; } = new(InvalidArgument, "etcdserver: key not found");

    public static Rejection UnknownSort { get; } = new(InvalidArgument, "etcdserver: invalid sort option");

    /// <summary>A read, or a compaction, below the compacted revision.</summary>
    public static Rejection Compacted { get; } = new(OutOfRange, EtcdErrors.Compacted);

    public static Rejection FutureRevision { get; } = new(OutOfRange, "etcdserver: mvcc: required revision is a future revision");

    /// <summary>A txn with more than <see cref="TxnFields.OperationLimit"/> compares or operations.</summary>
    public static Rejection TooManyOperations { get; } = new(InvalidArgument, "etcdserver: too many operations in txn request");

    /// <summary>A txn puts a key twice, or puts and deletes it.</summary>
    public static Rejection DuplicateKey { get; } = new(InvalidArgument, "etcdserver: duplicate key given in txn request");

    public static Rejection MalformedMessage { get; } = new(GrpcCode.Internal, EtcdErrors.Malformed);

    public static Rejection ResponseTooLarge { get; } = new(
        ResourceExhausted,
        $"etcdserver: the answer exceeds {MaxResponseBytes >> 20} MiB; ask for fewer keys at a time, or without values");

    /// <summary>The receiving node rejects the txn before it reaches the log (see <see cref="RequestCost.IsExcessive"/>).</summary>
    public static Rejection TooMuchWork { get; } =
        new(InvalidArgument, "actorquorum: the transaction would visit too much data; use fewer or smaller ranges");

    /// <summary>The response to a query does not currently fit into the client memory budget.</summary>
    public static Rejection NoMemory { get; } = new(ResourceExhausted, EtcdErrors.NoMemory);

    /// <summary>
    /// The command was applied, but its response does not fit into the client memory budget. Clients must not assume that it failed.
    /// </summary>
    public static Rejection ResponseLost { get; } = new(
        Unavailable,
        $"{EtcdErrors.TookEffect}, but there is no memory for its answer (limits.client-memory); read the keys instead");

    /// <summary>An earlier attempt was applied, and its response was too large to keep.</summary>
    public static Rejection ResponseNotKept { get; } =
        new(Unavailable, $"{EtcdErrors.TookEffect} in an earlier attempt, but its answer was too large to keep; read the keys instead");

    /// <summary>This attempt had no effect, and the store no longer remembers whether an earlier attempt did.</summary>
    public static Rejection SessionExpired { get; } = new(Unavailable, EtcdErrors.SessionExpired);

    /// <summary>The request needs a corrupt value that could not be repaired, and had no effect.</summary>
    public static Rejection ValueLost { get; } = new(
        DataLoss,
        "actorquorum: a value on this member's disk is damaged, and no other member has supplied it; `aq give-up` lists the lost "
        + "keys. Give them up, or restore a backup");

    public static Rejection TooManyIdempotencyKeys { get; } = new(ResourceExhausted, EtcdErrors.TooManyKeys);

    public static Rejection IdempotencyKeyReused { get; } = new(FailedPrecondition, EtcdErrors.KeyReused);

    public static Rejection UnknownCommand { get; } =
        new(NotImplemented, "actorquorum: this version does not support this kind of command");

    /// <summary>
    /// Returns the rejection for a query whose response did not fit into memory. It is not retryable if the response can never fit.
    /// </summary>
    /// <param name="sizeBytes">The size of the response.</param>
    /// <param name="maxBytes">The size of the largest response of this kind that the budget can hold.</param>
    public static Rejection NoMemoryFor(long sizeBytes, long maxBytes) => sizeBytes <= maxBytes ? NoMemory : new(
        InvalidArgument,
        $"actorquorum: the answer has {sizeBytes} bytes, but this member has memory for {maxBytes}; "
        + "ask for less with limit or keys_only, or raise limits.client-memory and the memory of the process");

    /// <summary>Returns this rejection as a command's result at the store's current revision.</summary>
    public CommandResult At(long revision) => new(Code, Error, revision, default);
}
