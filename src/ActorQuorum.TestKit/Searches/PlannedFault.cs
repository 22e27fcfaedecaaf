using ActorQuorum.TestKit.Cluster.UserCode;

namespace ActorQuorum.TestKit.Searches;

/// <summary>The effect of a fault on the program that triggers it, or on the nodes that this program depends on.</summary>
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
    Disconnect,

    /// <summary>The program reaches only its node, which is cut off from the others and so becomes stale.</summary>
    DisconnectWithNode,

    /// <summary>No node reaches another, so the cluster has no quorum.</summary>
    Outage,
    DisconnectNode,
    PauseNode,
    CrashNode,
}

internal enum CallMoment
{
    /// <summary>The program has decided to make the call, but has not sent it.</summary>
    Before,

    /// <summary>The call has succeeded, but the program has not seen the result.</summary>
    After,

    /// <summary>Between a millisecond and a few seconds after the call, when the program may be working with another system.</summary>
    Later,
}

/// <summary>One fault of a seed, and when it begins. Shrinking a failure means running the seed with some of these.</summary>
/// <param name="Effect">The effect of the fault.</param>
/// <param name="Seed">Determines its length and its other details, so that they stay the same when other faults are dropped.</param>
internal sealed record PlannedFault(FaultEffect Effect, ulong Seed)
{
    /// <summary>The time after the start of the faults, if no call triggers the fault.</summary>
    public TimeSpan? Time { get; init; }

    /// <summary>The call site that triggers the fault. Null stands for any site that the run without faults has not reached.</summary>
    public CallSite? Site { get; init; }

    public CallMoment Moment { get; init; }

    /// <summary>How many calls from the site pass first. If the fault cannot begin at the next call, it waits for a later one.</summary>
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
        FaultEffect.Kill or FaultEffect.Stop => SearchFaults.ProgramCrashes,
        FaultEffect.Pause or FaultEffect.PauseNode => SearchFaults.Pauses,
        FaultEffect.CrashNode => SearchFaults.NodeCrashes,
        _ => SearchFaults.Partitions,
    };

    public static bool AffectsNodes(this FaultEffect effect) => effect is FaultEffect.DisconnectWithNode or FaultEffect.Outage
        or FaultEffect.DisconnectNode or FaultEffect.PauseNode or FaultEffect.CrashNode;
}
