using ActorQuorum.DataDirectories;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// The hardware of a <see cref="SimulatedNode"/>: its clock and the latency of its disk. This state is separate from the node's process, so
/// that clock errors and disk hangs persist across restarts.
/// </summary>
internal sealed class SimulatedMachine(Simulation simulation)
{
    private const string LogThread = "disk";
    private const string MaintenanceThread = "snapshot-disk";

    /// <summary>
    /// A simulated start takes no time, whereas a real one takes longer than this, so that the clock advances between two directories.
    /// </summary>
    private static readonly TimeSpan s_minStartTime = TimeSpan.FromMilliseconds(2);

    private (ulong Incarnation, TimeSpan At)? _lastCreation;
    private TimeSpan _logHangsUntil;
    private TimeSpan _diskHangsUntil;

    public DriftingClock Clock { get; private set; } = new(simulation);

    public TimeSpan WallClockError
    {
        get => Clock.WallClockError;
        set
        {
            Clock.WallClockError = value;
            HasChangedWallClock = true;
        }
    }

    /// <summary>
    /// The disk latency for background maintenance (snapshots, LSM compaction and checksum verification), or null to use the log's latency.
    /// </summary>
    public DiskLatency? MaintenanceLatency { get; set; }

    public bool HasChangedWallClock { get; private set; }

    /// <summary>The highest incarnation (the unique, increasing ID of a data directory) that this machine has had.</summary>
    public ulong HighestIncarnation { get; private set; }

    /// <summary>
    /// The incarnation that the leader has on record for this node, or zero if the running process has not been told one. A replacement
    /// data directory must get a higher incarnation.
    /// </summary>
    public ulong KnownIncarnation { get; set; }

    /// <summary>Returns the clock for a new process.</summary>
    public DriftingClock RestartClock()
    {
        KnownIncarnation = 0;
        return Clock = new(simulation) { DriftPerMillion = Clock.DriftPerMillion, WallClockError = Clock.WallClockError };
    }

    /// <summary>Generates the incarnation of a new data directory with the production code, which derives it from the wall clock.</summary>
    public ulong NewIncarnation()
    {
        var incarnations = new Incarnations(Clock, bound => (int)simulation.Random.Below(bound));
        incarnations.Exceed(KnownIncarnation);
        if (simulation.Now - _lastCreation?.At < s_minStartTime) incarnations.Exceed(_lastCreation!.Value.Incarnation);
        var incarnation = incarnations.Next();
        _lastCreation = (incarnation, simulation.Now);
        RecordIncarnation(incarnation);
        return incarnation;
    }

    public void RecordIncarnation(ulong incarnation) => HighestIncarnation = Math.Max(HighestIncarnation, incarnation);

    /// <summary>Stalls disk operations for some time: all of them, or only those of the write-ahead log.</summary>
    public void HangDisk(TimeSpan duration, bool isOnlyLog)
    {
        _logHangsUntil = simulation.Now + duration;
        if (!isOnlyLog) _diskHangsUntil = _logHangsUntil;
    }

    /// <summary>Returns the latency of the next operation of the named disk thread, including what remains of a hang.</summary>
    public DiskLatency GetLatency(string thread, DiskLatency normal)
    {
        var latency = thread == MaintenanceThread ? MaintenanceLatency ?? normal : normal;
        var hang = (thread == LogThread ? _logHangsUntil : _diskHangsUntil) - simulation.Now;
        return hang > TimeSpan.Zero ? new(latency.Min + hang, latency.Max + hang) : latency;
    }
}
