using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Searches;

/// <summary>The faults that a <see cref="FaultSearch"/> can draw.</summary>
[Flags]
public enum SearchFaults
{
    /// <summary>Only the order of messages and tasks varies.</summary>
    None = 0,

    /// <summary>A node, a program, or both together are cut off.</summary>
    Partitions = 1,

    /// <summary>A node or a program stands still, sometimes for longer than its locks live.</summary>
    Pauses = 2,

    /// <summary>A node loses its power, and starts again.</summary>
    NodeCrashes = 4,

    /// <summary>A program is killed, or its host is stopped. Its main function then runs again.</summary>
    ProgramCrashes = 8,

    /// <summary>A program's requests take effect, but their answers do not arrive.</summary>
    LostAnswers = 16,

    /// <summary>All of these.</summary>
    All = Partitions | Pauses | NodeCrashes | ProgramCrashes | LostAnswers,
}

/// <summary>The settings of a <see cref="FaultSearch"/>. All times are virtual, and at most a day.</summary>
public sealed record SearchOptions
{
    /// <summary>The number of seeds. The default is 30.</summary>
    public int Seeds { get; init; } = 30;

    /// <summary>The first seed. The default is 1.</summary>
    public ulong FirstSeed { get; init; } = 1;

    /// <summary>Starts a cluster with the given seed. By default, it has three nodes.</summary>
    public Func<ulong, SimulatedCluster> Start { get; init; } = seed => new(nodes: 3, seed);

    /// <summary>The kinds of fault. The default is all.</summary>
    public SearchFaults Faults { get; init; } = SearchFaults.All;

    /// <summary>For how long faults begin. The default is 30 seconds.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The longest fault. Keep it at twice the lifetime of locks and requests. The default is 25 seconds.</summary>
    public TimeSpan MaxFault { get; init; } = TimeSpan.FromSeconds(25);

    /// <summary>How long programs may need for their work after the faults. The default is five minutes.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long everything runs without faults before the check, so that old leases end. The default is 15 seconds.</summary>
    public TimeSpan SettleTime { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Selects the exceptions that your actors, leader services and projections may throw, beside those of the quorum.</summary>
    public Func<Exception, bool>? Tolerates { get; init; }

    /// <summary>The folder for the page of a failure. The default is <c>timelines</c>, beside the test's assembly.</summary>
    public string ReportDirectory { get; init; } = Path.Combine(AppContext.BaseDirectory, "timelines");

    internal string? FindProblem()
    {
        if (Seeds < 1) return $"Seeds is {Seeds}: use at least 1";
        if (FirstSeed > long.MaxValue) return $"FirstSeed is {FirstSeed}: use at most {long.MaxValue}";
        TimeSpan[] times = [Duration, MaxFault, Timeout, SettleTime];
        return times.All(time => time.TotalDays is >= 0 and <= 1) ? null : "Duration, MaxFault, Timeout and SettleTime need 0 to 24 hours";
    }
}
