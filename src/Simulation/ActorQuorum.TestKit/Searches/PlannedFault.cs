using ActorQuorum.TestKit.Cluster.UserCode;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// The effect of a fault of a <see cref="FaultSearch"/> on the program (simulated application process) that triggers it, or on the nodes
/// that this program depends on.
/// </summary>
internal enum FaultEffect
{
    /// <summary>Writes take effect and then time out, while the program keeps its locks.</summary>
    DropResponses,

    /// <summary>Reads and writes time out without any effect, while the program keeps its locks.</summary>
    DropRequests,

    /// <summary>The program receives nothing, so it also loses its locks.</summary>
    DropAllResponses,
    Kill,
    Stop,
    Pause,

    /// <summary>The holder of a lock, a lease or a leadership is paused until a successor has had time to work.</summary>
    Takeover,

    /// <summary>The holder of a lock or a lease is killed, and the write that it has just sent arrives after a successor's work.</summary>
    LateWrite,
    Disconnect,

    /// <summary>The program reaches only its node, which is cut off from the others and so becomes stale.</summary>
    DisconnectWithNode,

    /// <summary>No node reaches another, so the cluster has no quorum.</summary>
    Outage,
    DisconnectNode,
    PauseNode,
    CrashNode,
}

/// <summary>When a fault starts, relative to the call that triggers it.</summary>
internal enum CallMoment
{
    /// <summary>The program has decided to make the call, but has not sent it.</summary>
    Before,

    /// <summary>The call has succeeded, but the program has not seen the result.</summary>
    After,

    /// <summary>Between a millisecond and a few seconds after the call, when the program may be working with another system.</summary>
    Later,
}

/// <summary>
/// One fault in the plan of a seed, and the call or time that triggers it. A failure is shrunk by rerunning the seed with subsets of these.
/// </summary>
/// <param name="Effect">The effect of the fault.</param>
/// <param name="Seed">Determines the fault's duration and other details, so that they stay the same when other faults are removed.</param>
internal sealed record PlannedFault(FaultEffect Effect, ulong Seed)
{
    /// <summary>If set, the fault is triggered at this time after the start of the fault period instead of by a call.</summary>
    public TimeSpan? Time { get; init; }

    /// <summary>The call site that triggers the fault. Null matches any site that the baseline run without faults did not reach.</summary>
    public CallSite? Site { get; init; }

    public CallMoment Moment { get; init; }

    /// <summary>
    /// The number of calls at the site to let through first. If the fault cannot start at the next call, it waits for a later one.
    /// </summary>
    public int SkippedCalls { get; init; }

    /// <summary>Whether the fault waits until all others are over, so that the remaining programs can work during each fault.</summary>
    public bool IsExclusive { get; init; }

    /// <summary>Whether the fault ends before most timeouts and leases do.</summary>
    public bool IsShort { get; init; }
}

internal static class FaultEffects
{
    public static SearchFaults GetKind(this FaultEffect effect) => effect switch
    {
        FaultEffect.DropResponses or FaultEffect.DropAllResponses => SearchFaults.LostAnswers,
        FaultEffect.Kill or FaultEffect.Stop or FaultEffect.LateWrite => SearchFaults.ProgramCrashes,
        FaultEffect.Pause or FaultEffect.PauseNode or FaultEffect.Takeover => SearchFaults.Pauses,
        FaultEffect.CrashNode => SearchFaults.NodeCrashes,
        _ => SearchFaults.Partitions,
    };

    public static bool NeedsHolder(this FaultEffect effect) => effect is FaultEffect.Takeover or FaultEffect.LateWrite;

    public static bool AffectsNodes(this FaultEffect effect) => effect is FaultEffect.DisconnectWithNode or FaultEffect.Outage
        or FaultEffect.DisconnectNode or FaultEffect.PauseNode or FaultEffect.CrashNode;
}
