using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// Simulates an operator who installs a newer release on one node after another while other faults occur. Sometimes the operator downgrades
/// a node, even after the feature level (the cluster-wide version) has risen. Nodes that are added later may run either release.
/// </summary>
internal sealed class RollingUpgrade : SimulatedAgent
{
    private const int StepsPerDowngrade = 5;
    private const int PauseDoublings = 4;
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan MaxDowntime = TimeSpan.FromMilliseconds(600);
    private readonly SimulatedCluster _cluster;
    private readonly Nemesis _nemesis;
    private readonly SplitMix64 _random;
    private readonly TimeSpan _maxPause;

    public RollingUpgrade(SimulatedCluster cluster, Nemesis nemesis, ulong seed)
        : base(cluster.Simulation)
    {
        _cluster = cluster;
        _nemesis = nemesis;
        _random = new(seed ^ 0x0B64_ADE5);
        _maxPause = MinPause * _random.PickPowerOfTwo(PauseDoublings);
        After(_maxPause, Step);
    }

    /// <summary>Installs the newer release everywhere. The nodes that still run the older one are killed, and must be restarted.</summary>
    public void Finish()
    {
        IsStopped = true;
        foreach (var node in _cluster.Nodes)
        {
            node.InstalledRelease = SimulatedReleases.Newer;
            if (node.IsRunning && node.Release != SimulatedReleases.Newer) _cluster.Crash(node, CrashMode.ProcessOnly);
        }
    }

    private void Step()
    {
        var release = _random.OneIn(StepsPerDowngrade) ? SimulatedReleases.Older : SimulatedReleases.Newer;
        if (_cluster.Nodes.Where(node => node.InstalledRelease != release).ToList() is { Count: > 0 } candidates)
        {
            var node = _random.Pick(candidates);
            _cluster.TraceFault($"install a release with feature level {release.SupportedLevel} on {node.Name}");
            node.InstalledRelease = release;
            _cluster.Coverage.Installations++;
            if (node.IsRunning) _nemesis.Restart(node, _random.Below(MaxDowntime));
        }

        After(_random.Below(_maxPause), Step);
    }
}
