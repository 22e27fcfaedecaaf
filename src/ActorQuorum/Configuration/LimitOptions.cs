namespace ActorQuorum.Configuration;

/// <summary>The resource limits of a node (<c>limits</c>). A request that exceeds a limit is rejected with an error.</summary>
public sealed record LimitOptions
{
    /// <summary>The maximum size of a command (<c>limits.request-size</c>). The default, 1.5 MiB, matches etcd's.</summary>
    public int RequestSizeBytes { get; init; } = 1536 << 10;

    /// <summary>The maximum size of a message between members (<c>limits.frame-size</c>).</summary>
    public int FrameSizeBytes { get; init; } = 8 << 20;

    /// <summary>The maximum number of pending client requests per node (<c>limits.pending-requests</c>).</summary>
    public int PendingRequests { get; init; } = 8192;

    /// <summary>The maximum total size of pending client requests per node (<c>limits.pending-size</c>).</summary>
    public long PendingSizeBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The maximum total size of in-flight client requests and responses (<c>limits.client-memory</c>).
    /// </summary>
    public long ClientMemoryBytes { get; init; } = 1L << 30;

    /// <summary>The timeout for a client request (<c>limits.request-timeout</c>).</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(7);

    /// <summary>The maximum total size of the entries in one AppendEntries (<c>limits.append-size</c>).</summary>
    public int AppendSizeBytes { get; init; } = 1 << 20;

    /// <summary>The maximum number of unacknowledged AppendEntries per follower (<c>limits.append-window</c>).</summary>
    public int AppendWindow { get; init; } = 64;

    /// <summary>
    /// The maximum number of log bytes per second sent to lagging members (<c>limits.catch-up-rate</c>). The limit does not apply
    /// while such a member is needed to commit entries.
    /// </summary>
    public long CatchUpRateBytes { get; init; } = 8L << 20;

    /// <summary>The maximum number of committed entries queued for the state machine (<c>limits.apply-window</c>).</summary>
    public int ApplyWindow { get; init; } = 8192;

    /// <summary>The maximum number of messages that an actor handles in one batch, called a turn (<c>limits.turn</c>).</summary>
    public int TurnMessages { get; init; } = 1024;

    /// <summary>The maximum number of messages from other members that wait for an actor (<c>limits.peer-queue</c>).</summary>
    public int PeerQueue { get; init; } = 4096;

    /// <summary>How long the state that deduplicates an idle client's retries is kept. Only the simulator shortens it.</summary>
    internal TimeSpan WriteSessionTime { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How long an idempotency key is kept. Only the simulator shortens it.</summary>
    internal TimeSpan IdempotencyKeyTime { get; init; } = TimeSpan.FromHours(1);

    /// <summary>
    /// With at least this many leases, a keep-alive that arrives on schedule waits for the leader's next regular heartbeat to confirm its
    /// leadership, because an extra heartbeat for each keep-alive would keep the members busy. The simulator lowers it.
    /// </summary>
    internal int ManyLeases { get; init; } = 1000;

    /// <summary>The number of commands at which a group commit batch is sent without waiting for more. The simulator lowers it.</summary>
    internal int GroupCommitCommands { get; init; } = 1024;

    /// <summary>
    /// The maximum number of puts that are combined into one command, if lower than the format's limit. Only the simulator sets it.
    /// </summary>
    internal int BatchPuts { get; init; } = int.MaxValue;
}
