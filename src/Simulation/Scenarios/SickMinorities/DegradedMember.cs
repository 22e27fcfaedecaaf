using ActorQuorum.Core;
using ActorQuorum.Proofs.Pressure;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.Proofs.SickMinorities;

/// <summary>
/// Applies one randomly chosen <see cref="Degradation"/> to a member for a given duration in a <see cref="DegradedMinorityRun"/>, and then
/// removes it. Like a process supervisor, it restarts the member whenever the member stops.
/// </summary>
internal sealed class DegradedMember(SimulatedCluster cluster, SimulatedNode node, SplitMix64 random, Degradation[] choices)
{
    private const int Reserve = PressureSettings.ReserveBytes;

    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(500);

    private readonly long _diskBytes = node.Disk.CapacityBytes;
    private readonly long _leftBytes = Reserve / 8 * random.Below(8);
    private TimeSpan _endsAt;

    public SimulatedNode Node => node;

    public Degradation Degradation { get; } = random.Pick(choices);

    public bool HasStopped { get; private set; }

    public void Begin(TimeSpan duration)
    {
        cluster.TraceFault($"{this}");
        _endsAt = cluster.Now + duration;
        switch (Degradation)
        {
            case Degradation.CrowdedDisk:
                cluster.FillDisk(node, (2 * Reserve) + (2 * _leftBytes));
                break;
            case Degradation.SlowDisk:
                var latency = random.Between(TimeSpan.FromSeconds(0.6), TimeSpan.FromSeconds(1.2));
                node.DiskLatency = new(latency, latency);
                break;
            case Degradation.HungLog or Degradation.HungDisk:
                node.Machine.HangDisk(duration, isOnlyLog: Degradation == Degradation.HungLog);
                break;
        }

        Maintain();
    }

    public override string ToString() => $"{node.Name} has {Degradation}";

    private void Maintain()
    {
        if (node.HasProcess && !node.IsRunning)
        {
            HasStopped = true;
            cluster.Crash(node, CrashMode.ProcessOnly);
        }

        if (cluster.Now >= _endsAt)
        {
            EndFault();
            return;
        }

        if (Degradation == Degradation.FullDisk) node.Disk.Fill(Math.Min(_leftBytes, node.Disk.GetFreeBytes("")));

        // This makes every operation that changes the disk fail, while reads still work.
        if (Degradation == Degradation.ReadOnlyDisk) node.Disk.LosePowerAfter(0);
        node.Disk.IsOutOfDescriptors = Degradation == Degradation.NoDescriptors;
        if (!node.HasProcess) TryRestart();
        cluster.Simulation.After(s_period, Maintain);
    }

    private void TryRestart()
    {
        try
        {
            cluster.Restart(node);
        }
        catch (IOException)
        {
            node.Disk.Crash(CrashMode.ProcessOnly);
        }
    }

    private void EndFault()
    {
        cluster.TraceFault($"{node.Name} is cured");
        node.Disk.CapacityBytes = _diskBytes;
        node.Disk.CancelFaults();
        node.Disk.IsOutOfDescriptors = false;
        node.DiskLatency = DiskLatency.Fast;
        if (!node.HasProcess) cluster.Restart(node);
    }
}
