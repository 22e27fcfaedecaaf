using ActorQuorum.Client.Calls;

namespace ActorQuorum.Client.Sessions;

/// <summary>When a request may be sent again.</summary>
internal enum Repetition
{
    /// <summary>After any temporary failure, because the request has no effect, or the same effect each time.</summary>
    Harmless,

    /// <summary>Until the outcome is known, because the cluster recognizes the write by its number.</summary>
    Numbered,

    /// <summary>Only if all earlier attempts are known to have had no effect.</summary>
    AfterNoEffect,

    /// <summary>A call without a deadline. Its timeout limits only the search for a node, and begins again after each progress.</summary>
    Stream,
}

/// <summary>The treatment of an attempt that gets no answer.</summary>
internal enum Supervision
{
    /// <summary>It waits until the deadline.</summary>
    None,

    /// <summary>It moves the call if another endpoint is healthy.</summary>
    Moves,

    /// <summary>It also sends copies, which can reach another node behind the same address. The request must be small and cheap.</summary>
    Copies,
}

/// <summary>How the session treats one call.</summary>
internal readonly record struct CallRules(Repetition Repetition, Deadline Deadline, Supervision Supervision = Supervision.None)
{
    /// <summary>Whether the leader answers the call sooner than a follower.</summary>
    public bool NeedsLeader { get; init; }

    /// <summary>Whether the method needs a feature level. A cluster below it proves that no attempt has had an effect.</summary>
    public bool IsNewMethod { get; init; }

    /// <summary>Whether the answer is an encoded response of etcd's API.</summary>
    public bool HasEncodedHeader { get; init; }

    /// <summary>Whether an endpoint gets the call without first showing that it responds.</summary>
    public bool SkipsProbes { get; init; }

    /// <summary>Whether a stream calls <see cref="Session.AdmitAsync"/> itself, because it must see each failure.</summary>
    public bool AdmitsItself { get; init; }

    /// <summary>The caller's key for a write, or null.</summary>
    public byte[]? IdempotencyKey { get; init; }

    /// <summary>The endpoint at which the first attempt has already begun, or null.</summary>
    public Endpoint? First { get; init; }

    public static CallRules Read(TimeSpan timeout, Supervision supervision = Supervision.None) =>
        new(Repetition.Harmless, Deadline.After(timeout), supervision);

    public static CallRules Write(TimeSpan timeout, Supervision supervision) =>
        new(Repetition.Numbered, Deadline.After(timeout), supervision) { NeedsLeader = true };

    /// <summary>For a write that cannot have a number.</summary>
    public static CallRules WriteOnce(Deadline deadline) => new(Repetition.AfterNoEffect, deadline) { NeedsLeader = true };
}
