using System.Collections.Immutable;
using ActorQuorum.TestKit.Faults;

namespace ActorQuorum.TestKit;

/// <summary>
/// The settings of a <see cref="SimulationRun"/>, a randomized test of a simulated cluster: its seed, its size, and the workloads and
/// faults that it uses.
/// </summary>
public sealed record SimulationOptions
{
    /// <summary>Determines all random choices.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The number of initial members.</summary>
    public int Nodes { get; init; } = 5;

    /// <summary>How long faults occur, in virtual time.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The faults that the seed chooses from.</summary>
    public ImmutableArray<FaultKind> Faults { get; init; } = Nemesis.All;

    /// <summary>The number of operations started per virtual second, across all clients.</summary>
    public int OperationsPerSecond { get; init; } = 100;

    /// <summary>
    /// Whether a client periodically compacts the store's history. Enabling this changes the run that a seed produces, so older
    /// regression seeds leave it off.
    /// </summary>
    public bool Compacts { get; init; }

    /// <summary>
    /// Whether automatic compaction is allowed. If so, two thirds of the seeds enable it, each with a random retention.
    /// </summary>
    public bool CompactsItself { get; init; }

    /// <summary>Whether nodes take snapshots. The seed determines how often, and some transfers are corrupted or interrupted.</summary>
    public bool Snapshots { get; init; }

    /// <summary>
    /// Whether the members change during the run. Nodes are added, promoted, removed and added again. They may start late or never, or have
    /// lost their disks.
    /// </summary>
    public bool Changes { get; init; }

    /// <summary>Whether the nodes start with the previous release, and are upgraded and sometimes downgraded during the run.</summary>
    internal bool Upgrades { get; init; }

    /// <summary>
    /// Whether the storage limits are so small that values are moved out of memory into <i>value files</i>. If null, a third of the seeds
    /// do this.
    /// </summary>
    internal bool? ValueFiles { get; init; }

    /// <summary>
    /// Whether a run with value files and snapshots also stores the key index on disk, in <i>index files</i> (SSTables). If null, half of
    /// those runs do.
    /// </summary>
    internal bool? IndexFiles { get; init; }

    /// <summary>Whether the disks behave like those of Windows. If null, a quarter of the seeds with faults do.</summary>
    internal bool? Windows { get; init; }

    /// <summary>Returns a node's election priority, given its name. Null gives all nodes the default.</summary>
    internal Func<string, int>? Priorities { get; init; }

    /// <summary>Whether a third of the seeds give the nodes random election priorities.</summary>
    internal bool ChoosesPriorities { get; init; }

    /// <summary>Whether a client retries writes with idempotency keys.</summary>
    internal bool IdempotencyKeys { get; init; }

    /// <summary>Whether a client sends bursts of puts, which the nodes combine into batches.</summary>
    internal bool Bursts { get; init; }

    /// <summary>Whether a client calls a processor (a user's command handler) that is not deterministic.</summary>
    internal bool Processors { get; init; }

    /// <summary>Whether simulated applications write events to the journal and run projections over them.</summary>
    internal bool Journal { get; init; }

    /// <summary>Whether reads, watches, hash computations and backups are delayed in runs with value files.</summary>
    internal bool SlowReaders { get; init; }

    /// <summary>
    /// Whether the run adds so much data that the rate limiter pauses in the middle of writing a snapshot. This applies only to runs that
    /// have value files but no index files.
    /// </summary>
    internal bool LargeSnapshots { get; init; }

    /// <summary>
    /// Whether half of the simulated applications experience a partition as silently dropped packets instead of a connection reset, so that
    /// their requests time out.
    /// </summary>
    internal bool SilentCuts { get; init; }

    /// <summary>
    /// Enables extra stress: randomly lowered load thresholds, power cuts at specific disk operations, and retried and cancelled puts in
    /// bursts.
    /// </summary>
    internal bool IsHarsh { get; init; }

    /// <summary>Whether all of <see cref="Faults"/> occur, instead of about half.</summary>
    internal bool UsesAllFaults { get; init; }

    /// <summary>Whether some clients hold keys with leases, and others compete for a lock.</summary>
    public bool Leases { get; init; }

    /// <summary>Receives every event as text; null for none.</summary>
    public TextWriter? Trace { get; init; }
}
