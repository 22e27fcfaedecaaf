using ActorQuorum.DataDirectories;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>The clock of a node's machine and the delays of its disk. Their faults outlast the node's process.</summary>
internal sealed class SimulatedMachine(Simulation simulation)
{
    private const string LogThread = "disk";
    private const string UpkeepThread = "snapshot-disk";

    private TimeSpan _logHangsUntil;
    private TimeSpan _diskHangsUntil;

    public DriftingClock Clock { get; private set; } = new(simulation);

    public TimeSpan WallClockError
    {
        get => Clock.WallClockError;
        set => (Clock.WallClockError, HasChangedWallClock) = (value, true);
    }

    /// <summary>The latency for snapshots, merges and checks, if it differs from that of the log.</summary>
    public DiskLatency? UpkeepLatency { get; set; }

    public bool HasChangedWallClock { get; private set; }

    /// <summary>The highest id that a data directory on this machine has had.</summary>
    public ulong HighestIncarnation { get; private set; }

    /// <summary>The id that the leader has told the running process to exceed.</summary>
    public ulong KnownIncarnation { get; set; }

    /// <summary>Returns the clock for a new process.</summary>
    public DriftingClock RestartClock()
    {
        KnownIncarnation = 0;
        return Clock = new(simulation) { DriftPerMillion = Clock.DriftPerMillion, WallClockError = Clock.WallClockError };
    }

    /// <summary>Returns an id for a data directory from the production code, which reads the wall clock.</summary>
    public ulong NewIncarnation()
    {
        var incarnations = new Incarnations(Clock, bound => (int)simulation.Random.Below(bound));
        incarnations.Exceed(KnownIncarnation);
        var incarnation = incarnations.Next();
        RecordIncarnation(incarnation);
        return incarnation;
    }

    public void RecordIncarnation(ulong incarnation) => HighestIncarnation = Math.Max(HighestIncarnation, incarnation);

    public void HangDisk(TimeSpan duration, bool isOnlyLog)
    {
        _logHangsUntil = simulation.Now + duration;
        if (!isOnlyLog) _diskHangsUntil = _logHangsUntil;
    }

    public DiskLatency GetLatency(string thread, DiskLatency normal)
    {
        var latency = thread == UpkeepThread ? UpkeepLatency ?? normal : normal;
        var hang = (thread == LogThread ? _logHangsUntil : _diskHangsUntil) - simulation.Now;
        return hang > TimeSpan.Zero ? new(latency.Min + hang, latency.Max + hang) : latency;
    }
}
