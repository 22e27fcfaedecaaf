using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// The kinds of fault that a <see cref="FaultSearch"/> can inject. A <i>program</i> is a simulated process that runs your code.
/// </summary>
[Flags]
public enum SearchFaults
{
    /// <summary>Only the order of messages and tasks varies.</summary>
    None = 0,

    /// <summary>A node, a program, or a node together with a program is disconnected, or the cluster loses its quorum.</summary>
    Partitions = 1,

    /// <summary>A node or a program is suspended, sometimes for longer than the TTL of its locks.</summary>
    Pauses = 2,

    /// <summary>A node loses power and restarts.</summary>
    NodeCrashes = 4,

    /// <summary>
    /// A program is killed or its host is stopped, and its main function then runs again. With this flag, a program that exits with the
    /// <see cref="QuorumException"/> of an outage is also restarted instead of failing the search.
    /// </summary>
    ProgramCrashes = 8,

    /// <summary>A program's requests take effect, but their responses are lost.</summary>
    LostAnswers = 16,

    /// <summary>All of these.</summary>
    All = Partitions | Pauses | NodeCrashes | ProgramCrashes | LostAnswers,
}

/// <summary>The settings of a <see cref="FaultSearch"/>. All times are virtual, and at most a day.</summary>
public sealed record SearchOptions
{
    internal const int DefaultSeeds = 30;

    private static readonly TimeSpan s_defaultMaxFault = TimeSpan.FromSeconds(25);
    private static readonly TimeSpan s_maxExtendedFault = TimeSpan.FromMinutes(5);

    private readonly TimeSpan? _maxFault;

    /// <summary>The number of seeds. The default is 30.</summary>
    public int Seeds { get; init; } = DefaultSeeds;

    /// <summary>The first seed. The default is 1.</summary>
    public ulong FirstSeed { get; init; } = 1;

    /// <summary>Starts a cluster with the given seed. By default, it has three nodes.</summary>
    public Func<ulong, SimulatedCluster> Start { get; init; } = seed => new(nodes: 3, seed);

    /// <summary>The kinds of fault. The default is all.</summary>
    public SearchFaults Faults { get; init; } = SearchFaults.All;

    /// <summary>The period in which faults can begin. The default is 30 seconds.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The maximum duration of a fault. Keep it at least twice as long as lock TTLs and request timeouts. The default is 25 seconds.
    /// </summary>
    /// <remarks>
    /// If you leave it unset, it grows to 1.5 times a long request timeout, and a fault that takes a lock away lasts for the lock's TTL
    /// in addition. Neither exceeds five minutes.
    /// </remarks>
    public TimeSpan MaxFault
    {
        get => _maxFault ?? s_defaultMaxFault;
        init => _maxFault = value;
    }

    /// <summary>How long the programs may take to finish their work after the faults have ended. The default is five minutes.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// How long the simulation continues without faults before your assertions run, so that old leases expire. The default is 15 seconds.
    /// </summary>
    public TimeSpan SettleTime { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Selects the exceptions that your actors, tasks, streams, leader services, projections and processors may throw without failing the
    /// search.
    /// </summary>
    /// <remarks>
    /// Faults cause cancellations and most kinds of <see cref="QuorumException"/> in correct code too, so supervised code may always throw
    /// those, except for <see cref="QuorumError.TooLarge"/> and <see cref="QuorumError.UnknownProcessor"/>.
    /// </remarks>
    public Func<Exception, bool>? Tolerates { get; init; }

    /// <summary>The directory for the HTML timeline of a failure. The default is <c>timelines</c>, next to the test assembly.</summary>
    public string ReportDirectory { get; init; } = Path.Combine(AppContext.BaseDirectory, "timelines");

    /// <summary>Receives the summary of a search that has passed. By default, the summary is written to the console.</summary>
    public Action<SearchSummary> OnPassed { get; init; } = Console.WriteLine;

    internal TimeSpan GetLongestFault(TimeSpan requestTimeout) => _maxFault
        ?? TimeSpan.FromSeconds(Math.Clamp(1.5 * requestTimeout.TotalSeconds, MaxFault.TotalSeconds, s_maxExtendedFault.TotalSeconds));

    /// <summary>Limits a fault that must outlast a lease.</summary>
    internal TimeSpan LimitFault(TimeSpan duration) => new(Math.Min(duration.Ticks, (_maxFault ?? s_maxExtendedFault).Ticks));

    internal string? FindProblem()
    {
        if (Seeds < 1) return $"Seeds is {Seeds}: use at least 1";
        if (OnPassed is null) return "OnPassed is null: to ignore the summary, pass _ => { }";
        if (FirstSeed > long.MaxValue) return $"FirstSeed is {FirstSeed}: use at most {long.MaxValue}";
        TimeSpan[] times = [Duration, MaxFault, Timeout, SettleTime];
        return times.All(time => time.TotalDays is >= 0 and <= 1)
            ? null
            : "Duration, MaxFault, Timeout and SettleTime must be between 0 and 24 hours";
    }
}
