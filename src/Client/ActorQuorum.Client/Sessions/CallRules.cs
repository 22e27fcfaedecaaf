using ActorQuorum.Client.Calls;
using ActorQuorum.Stores;

namespace ActorQuorum.Client.Sessions;

/// <summary>When a request may be retried.</summary>
internal enum RetryMode
{
    /// <summary>After any temporary failure, because the request is a read or is idempotent.</summary>
    Idempotent,

    /// <summary>
    /// Until the outcome is known, because the cluster deduplicates the write by its sequence number in the client's write session.
    /// </summary>
    Deduplicated,

    /// <summary>Only if all earlier attempts are known to have had no effect.</summary>
    AfterNoEffect,

    /// <summary>
    /// A streaming call without a deadline. Its timeout limits only the search for a node, and restarts whenever the stream has made
    /// progress.
    /// </summary>
    Stream,
}

/// <summary>The client's behavior while an attempt gets no response.</summary>
internal enum Supervision
{
    /// <summary>It waits until the deadline.</summary>
    None,

    /// <summary>It fails over early if the endpoint is unhealthy and another one is healthy.</summary>
    FailsOver,

    /// <summary>
    /// It also hedges by sending copies of the request, which can reach another node behind the same address. The request must be small and
    /// cheap.
    /// </summary>
    Hedges,
}

/// <summary>The retry, timeout and routing policy of one call, which <see cref="CallRunner"/> and <see cref="Failover"/> follow.</summary>
internal readonly record struct CallRules(RetryMode RetryMode, Deadline Deadline, Supervision Supervision = Supervision.None)
{
    /// <summary>Whether the call involves the leader, so that sending it there directly is faster than going through a follower.</summary>
    public bool NeedsLeader { get; init; }

    /// <summary>
    /// Whether the method exists only from a certain feature level (a version that the cluster reaches once all its members are upgraded).
    /// If the cluster reports a lower level, no earlier attempt can have had an effect either.
    /// </summary>
    public bool IsNewMethod { get; init; }

    /// <summary>Whether the response is an encoded etcd message whose header has the cluster ID.</summary>
    public bool HasEncodedHeader { get; init; }

    /// <summary>Whether the call is sent to an endpoint without first probing that the endpoint responds.</summary>
    public bool SkipsProbes { get; init; }

    /// <summary>
    /// Whether the stream's own code checks that the endpoint belongs to the client's cluster (with <see cref="Session.AdmitAsync"/>),
    /// instead of leaving that to the runner. A watch stream does so, because it must see every failure.
    /// </summary>
    public bool AdmitsItself { get; init; }

    /// <summary>The caller's idempotency key for a write, or null.</summary>
    public byte[]? IdempotencyKey { get; init; }

    /// <summary>The endpoint for the first attempt, which skips the probe and may already have begun, or null.</summary>
    public Endpoint? First { get; init; }

    /// <summary>The epoch in which the first attempt began, or null if it has not begun.</summary>
    public ClusterEpoch? FirstEpoch { get; init; }

    public static CallRules Read(TimeSpan timeout, Supervision supervision = Supervision.None) =>
        new(RetryMode.Idempotent, Deadline.After(timeout), supervision);

    public static CallRules Write(TimeSpan timeout, Supervision supervision) =>
        new(RetryMode.Deduplicated, Deadline.After(timeout), supervision) { NeedsLeader = true };

    /// <summary>The rules for a write that cannot be deduplicated, and is therefore retried only if it certainly had no effect.</summary>
    public static CallRules WriteOnce(Deadline deadline) => new(RetryMode.AfterNoEffect, deadline) { NeedsLeader = true };
}
