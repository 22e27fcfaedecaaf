using ActorQuorum.Core;
using ActorQuorum.Proofs.Pressure;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.Proofs.SickMinorities;

/// <summary>
/// Applies one randomly chosen <see cref="Sickness"/> to a member for a given duration in a <see cref="SickMinorityRun"/>, and then removes
/// it. Like a process supervisor, it restarts the member whenever the member stops.
/// </summary>
internal sealed class SickMember(SimulatedCluster cluster, SimulatedNode node, SplitMix64 random, Sickness[] choices)
{
    private const int Reserve = PressureSettings.ReserveBytes;

    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(500);

    private readonly long _diskBytes = node.Disk.CapacityBytes;
    private readonly long _leftBytes = Reserve / 8 * random.Below(8);
    private TimeSpan _endsAt;

    public SimulatedNode Node => node;

    public Sickness Sickness { get; } = choices[random.Below(choices.Length)];

    public bool HasStopped { get; private set; }

    public void Begin(TimeSpan duration)
    {
        cluster.TraceFault($"{this}");
        _endsAt = cluster.Now + duration;
        switch (Sickness)
        {
            case Sickness.CrowdedDisk:
                cluster.FillDisk(node, (2 * Reserve) + (2 * _leftBytes));
                break;
            case Sickness.SlowDisk:
                var latency = random.Between(TimeSpan.FromSeconds(0.6), TimeSpan.FromSeconds(1.2));
                node.DiskLatency = new(latency, latency);
                break;
            case Sickness.HungLog or Sickness.HungDisk:
                node.Machine.HangDisk(duration, isOnlyLog: Sickness == Sickness.HungLog);
                break;
        }

        Continue();
    }

    public override string ToString() => $"{node.Name} has {Sickness}";

    private void Continue()
    {
        if (node.HasProcess && !node.IsRunning)
        {
            HasStopped = true;
            cluster.Crash(node, CrashMode.ProcessOnly);
        }

        if (cluster.Now >= _endsAt)
        {
            Cure();
            return;
        }

        if (Sickness == Sickness.FullDisk) node.Disk.Fill(Math.Min(_leftBytes, node.Disk.GetFreeBytes("")));
        if (Sickness == Sickness.ReadOnlyDisk) node.Disk.LosePowerAfter(0);
        node.Disk.RefusesToOpen = Sickness == Sickness.NoDescriptors;
        if (!node.HasProcess) TryRestart();
        cluster.Simulation.After(s_period, Continue);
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

    private void Cure()
    {
        cluster.TraceFault($"{node.Name} is cured");
        node.Disk.CapacityBytes = _diskBytes;
        node.Disk.CancelFaults();
        node.Disk.RefusesToOpen = false;
        node.DiskLatency = DiskLatency.Fast;
        if (!node.HasProcess) cluster.Restart(node);
    }
}
