using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Proofs.Loads;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.Proofs.Pressure;

/// <summary>
/// Injects the faults that a <see cref="LoadShape"/> selects for a <see cref="PressureRun"/>: slow disks and links, disks filled by another
/// application ("shared" disks), crashes and SSTable corruption. It records when the cluster was impaired, so that the checks can tolerate
/// the resulting failures.
/// </summary>
internal sealed class PressureFaults(PressureContext context, bool cutsAtDiskCalls)
{
    private const int Reserve = PressureSettings.ReserveBytes;

    private static readonly TimeSpan s_samplePeriod = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_maxWaitForCall = TimeSpan.FromSeconds(2);
    private static readonly DiskLatency s_slowMaintenance = new(TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(20));
    private static readonly long[] s_freeBytesChoices = [Reserve / 8, Reserve / 2, Reserve, 2 * Reserve, 4 * Reserve];

    private readonly SimulatedCluster _cluster = context.Cluster;
    private readonly LoadShape _shape = context.Shape;
    private readonly HashSet<SimulatedNode> _sharedDiskNodes = [];
    private readonly SplitMix64 _cutRandom = new(context.Shape.Seed ^ 0xC075_0FF0);

    /// <summary>
    /// The member that gets the slow link and the corruption. If it gets either, it also gets the crashes, so that the other two remain a
    /// healthy majority.
    /// </summary>
    private readonly SimulatedNode _victim = context.Random.Pick(context.Cluster.Nodes);

    /// <summary>The member whose power has just been cut. It is set only until the crash, which follows at the same virtual time.</summary>
    private SimulatedNode? _unpowered;

    private bool _hasEnded;

    /// <summary>
    /// The last time at which a member was down, corrupt or behind a slow link, or several disks were shared. It excuses lost locks and
    /// failed lock requests.
    /// </summary>
    public TimeSpan? DisturbedAt { get; private set; }

    /// <summary>
    /// The last time at which a shared disk was almost full (less than a quarter of the node's reserve was free) while two members were
    /// unhealthy. It excuses rejected deletes.
    /// </summary>
    public TimeSpan? LowSpaceAt { get; private set; }

    /// <summary>
    /// The last time at which one member was down and a second was down or almost out of space. It excuses failed reads and keep-alives.
    /// </summary>
    public TimeSpan? LackedMajorityAt { get; private set; }

    public TimeSpan? CrashedAt { get; private set; }

    private bool AreAllRunning => _cluster.Nodes.All(node => node.IsRunning);

    public bool IsShared(SimulatedNode node) => _sharedDiskNodes.Contains(node);

    public void Start()
    {
        if (_shape.Has(AdverseCondition.SlowUpkeepDisk)) SetMaintenanceLatency(s_slowMaintenance);
        if (_shape.Has(AdverseCondition.SlowLink))
            _cluster.Network.SlowMember = (_victim.Id, PressureSettings.SegmentBytes * context.Random.PickPowerOfTwo(3));
        if (_shape.Has(AdverseCondition.SharedDisk)) Schedule(ShareDisks);
        if (_shape.Has(AdverseCondition.Crashes)) Schedule(Crash);

        // The only member cannot repair its data without an operator (docs/operate/corruption.md).
        if (_shape.Has(AdverseCondition.IndexDamage) && _cluster.Nodes.Count > 1) Schedule(CorruptIndex);
        SampleRegularly();
    }

    public void End()
    {
        _hasEnded = true;
        _cluster.TraceFault($"the faults end");
        SetMaintenanceLatency(null);
        _cluster.Network.SlowMember = null;
        ReleaseDisks();
        foreach (var node in _cluster.Nodes) Restart(node);
    }

    private static bool IsIndexFile((string Path, int Length) file) =>
        file.Length > 0 && Path.GetExtension(file.Path) == ValueFiles.IndexSuffix;

    private TimeSpan PickSeconds(double min, double max) => context.Random.Between(TimeSpan.FromSeconds(min), TimeSpan.FromSeconds(max));

    private void Schedule(Action fault) => context.After(PickSeconds(0.5, 5), () =>
    {
        if (!_hasEnded) fault();
    });

    private void SetMaintenanceLatency(DiskLatency? latency)
    {
        foreach (var node in _cluster.Nodes) node.Machine.MaintenanceLatency = latency;
    }

    private void SampleRegularly()
    {
        foreach (var node in _cluster.Nodes.Where(node => node.HasProcess && !node.IsRunning)) OnStopped(node);
        Sample();
        context.After(s_samplePeriod, SampleRegularly);
    }

    private void Sample()
    {
        var minority = (_cluster.Nodes.Count - 1) / 2;
        var down = _cluster.Nodes.Count(node => !node.IsRunning);
        var lowOnSpace = _sharedDiskNodes.Count(node => node.IsRunning && node.Disk.GetFreeBytes("") < Reserve / 4);
        var isVictimWeak = _cluster.Network.SlowMember is not null || _victim.Values.WasCorrupted;
        if (down > 0 || isVictimWeak || _sharedDiskNodes.Count > minority) DisturbedAt = context.Now;
        var unhealthy = _cluster.Nodes.Count(node => !node.IsRunning || IsShared(node) || (isVictimWeak && node == _victim));
        if (unhealthy > minority && _sharedDiskNodes.Any(node => node.Disk.GetFreeBytes("") < Reserve / 4)) LowSpaceAt = context.Now;
        if (down > 0 && down + lowOnSpace > minority) LackedMajorityAt = context.Now;
    }

    /// <summary>
    /// Handles a node that has stopped itself, which is allowed only while another application fills its disk. The node is restarted when
    /// the space is released.
    /// </summary>
    private void OnStopped(SimulatedNode node)
    {
        if (node == _unpowered) return;
        if (!IsShared(node)) context.Report("NodesKeepRunning", $"{node.Name} has stopped itself: {node.Failure?.Message}");
        CrashedAt = context.Now;
        _cluster.Crash(node, CrashMode.ProcessOnly);
    }

    private void ShareDisks()
    {
        var leftBytes = context.Random.Pick(s_freeBytesChoices);
        var one = context.Random.Pick(_cluster.Nodes);
        foreach (var node in context.Random.OneIn(2) ? [one] : _cluster.Nodes)
        {
            _sharedDiskNodes.Add(node);
            _cluster.FillDisk(node, Math.Min(leftBytes, node.Disk.GetFreeBytes("")));
        }

        context.Count(PressureEvent.SharedDisk);
        Sample();
        context.After(PickSeconds(2, 8), () =>
        {
            ReleaseDisks();
            Schedule(ShareDisks);
        });
    }

    private void ReleaseDisks()
    {
        Sample();
        foreach (var node in _cluster.Nodes.Where(IsShared))
        {
            if (node.HasProcess && !node.IsRunning) OnStopped(node);
            _cluster.FillDisk(node, _shape.DiskBytes - node.Disk.UsedBytes);
            _sharedDiskNodes.Remove(node);
            Restart(node);
        }
    }

    private void Crash()
    {
        var hasVictim = _shape.Has(AdverseCondition.SlowLink) || _shape.Has(AdverseCondition.IndexDamage);
        var node = hasVictim ? _victim : context.Random.Pick(_cluster.Nodes);
        if (cutsAtDiskCalls) CrashAtDiskCall(node);
        else CrashNow(node);
    }

    /// <summary>
    /// Cuts the node's power during a disk operation, or crashes the node between operations if no suitable operation occurs in time.
    /// </summary>
    private void CrashAtDiskCall(SimulatedNode node)
    {
        var isWaiting = true;
        PowerCuts.SchedulePowerCut(_cluster, _cutRandom, node, () => isWaiting && !_hasEnded && AreAllRunning, () =>
        {
            isWaiting = false;
            _unpowered = node;
            context.Count(PressureEvent.PowerCut);
            context.After(TimeSpan.Zero, () =>
            {
                CrashNow(node);
                _unpowered = null;
                PowerCuts.InterruptStart(_cluster, _cutRandom, node);
            });
        });
        context.After(s_maxWaitForCall, () =>
        {
            if (isWaiting && !_hasEnded) CrashNow(node);
            isWaiting = false;
        });
    }

    private void CrashNow(SimulatedNode node)
    {
        if (node == _unpowered || AreAllRunning)
        {
            _cluster.Crash(node, context.Random.PickCrashMode());
            CrashedAt = context.Now;
            context.Count(PressureEvent.Crash);
            Sample();
        }

        context.After(PickSeconds(0, 4), () =>
        {
            if (!IsShared(node)) Restart(node);
            Schedule(Crash);
        });
    }

    private void Restart(SimulatedNode node)
    {
        if (node.HasProcess) return;
        try
        {
            _cluster.Restart(node);
        }
        catch (IOException failure)
        {
            throw new GuaranteeViolationException("NodesKeepRunning", $"{node.Name} does not start: {failure.Message}");
        }
    }

    private void CorruptIndex()
    {
        var files = _victim.Disk.FilesUnder(_victim.ValueDirectory).Where(IsIndexFile).ToList();
        if (files.Count == 0)
        {
            Schedule(CorruptIndex);
            return;
        }

        var (path, length) = context.Random.Pick(files);
        _cluster.TraceFault($"a bit of {path} flips on {_victim.Name}");
        _victim.Disk.FlipBit(path, context.Random.Below(length), (int)context.Random.Below(8));
        _victim.Values.RecordCorruption(path);
        context.Count(PressureEvent.DamagedIndex);
        Sample();
    }
}
