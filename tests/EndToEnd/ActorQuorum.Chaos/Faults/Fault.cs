namespace ActorQuorum.Chaos.Faults;

internal enum FaultKind
{
    /// <summary>Both networks split in the same way.</summary>
    SamePartition,

    /// <summary>The two networks split in different ways.</summary>
    DifferentPartitions,

    /// <summary>Only the network of the Akka.Cluster splits.</summary>
    ClusterPartition,

    /// <summary>Only the network of the quorum splits.</summary>
    QuorumPartition,

    /// <summary>Single links break in both networks, so some members still reach both ends.</summary>
    BrokenLinks,

    /// <summary>The Akka.Cluster splits. The first member that downs others then loses its links to the quorum.</summary>
    QuorumLossAfterDecision,

    /// <summary>Processes get SIGSTOP, and later SIGCONT.</summary>
    Pause,
}

/// <summary>The connection between two members, in both directions. Members are numbered from 1.</summary>
internal readonly record struct Link(int Low, int High)
{
    public static IReadOnlyList<Link> All { get; } =
        [.. from low in Fault.Members from high in Fault.Members where low < high select new Link(low, high)];

    public override string ToString() => $"{Low}-{High}";
}

/// <summary>A fault that lasts at least the given number of seconds.</summary>
internal sealed record Fault(FaultKind Kind, int Seconds)
{
    public static IReadOnlyList<int> Members { get; } = [1, 2, 3, 4, 5];

    public Link[] ClusterCuts { get; init; } = [];

    public Link[] QuorumCuts { get; init; } = [];

    public int[] PausedMembers { get; init; } = [];

    /// <summary>A job whose current process is paused too, or null.</summary>
    public string? PausedJob { get; init; }

    /// <summary>Whether the fault also lasts until a member is downed and the paused job runs elsewhere.</summary>
    public bool WaitsForEffect { get; init; }

    public override string ToString() => Kind == FaultKind.Pause
        ? $"{Kind} for {Seconds} s, members [{string.Join(' ', PausedMembers)}], job [{PausedJob}]"
        : $"{Kind} for {Seconds} s, cluster cuts [{string.Join(' ', ClusterCuts)}], quorum cuts [{string.Join(' ', QuorumCuts)}]";
}
