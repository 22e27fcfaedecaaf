using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// Injects random faults into a <see cref="SimulatedCluster"/>, reproducibly from a seed. The name comes from Jepsen. Each seed disables
/// some faults and weights the rest differently (swarm testing: Groce et al., 2012), because one kind of fault can mask the bugs that
/// another would expose.
/// </summary>
public sealed class Nemesis
{
    private const int WeightDoublings = 4;
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan MaxFaultDuration = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan BaseInterval = TimeSpan.FromMilliseconds(100);
    private readonly SimulatedCluster _cluster;
    private readonly SplitMix64 _random;
    private readonly FaultActions _actions;

    /// <summary>The enabled faults. Each appears as often as its weight in a random choice.</summary>
    private readonly ImmutableArray<FaultKind> _weighted;
    private bool _isStopped;
    private long _seenElections;

    /// <summary>Starts injecting faults. The seed selects a subset of <paramref name="faults"/>.</summary>
    public Nemesis(SimulatedCluster cluster, ulong seed, IReadOnlyCollection<FaultKind> faults)
        : this(cluster, seed, faults, usesAll: false)
    {
    }

    internal Nemesis(SimulatedCluster cluster, ulong seed, IReadOnlyCollection<FaultKind> faults, bool usesAll)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(faults);
        _cluster = cluster;
        _random = new(seed ^ 0xA5A5_5A5A_F00D_BEEF);
        _actions = new(cluster, _random, After);
        _weighted =
        [
            .. faults.Order().Where(_ => usesAll || _random.OneIn(2))
                .SelectMany(fault => Enumerable.Repeat(fault, _random.PickPowerOfTwo(WeightDoublings))),
        ];
        After(TimeSpan.Zero, StartFault);
        After(BaseInterval, RestartStopped);
        After(CheckPeriod, CheckForNewLeader);
    }

    /// <summary>All kinds of faults.</summary>
    public static ImmutableArray<FaultKind> All { get; } = [.. Enum.GetValues<FaultKind>()];

    /// <summary>The faults that this seed has enabled.</summary>
    public ImmutableArray<FaultKind> Faults => [.. _weighted.Distinct()];

    /// <summary>Returns the relative frequency of a fault with this seed: 1, 2, 4 or 8, or 0 if the fault is disabled.</summary>
    public int GetWeight(FaultKind fault) => _weighted.Count(kind => kind == fault);

    /// <summary>Ends all faults: the network, the disks and the clocks work again, and every node runs.</summary>
    public void Stop()
    {
        _isStopped = true;
        _actions.EndAll();
    }

    /// <summary>Kills a node and starts it again after a while, unless a fault has already taken it down.</summary>
    internal void Restart(SimulatedNode node, TimeSpan downtime) => _actions.TakeDown(node, CrashMode.ProcessOnly, downtime);

    /// <inheritdoc cref="OldCopyFault.RestoreFormerSoleVoter"/>
    internal bool RestoreFormerSoleVoter() => _actions.RestoreFormerSoleVoter();

    /// <summary>Additionally cuts the power of random nodes just before specific disk operations.</summary>
    internal void CutPowerAtDiskCalls() => new PowerCuts(_cluster, _random, After, _actions).Begin();

    private void StartFault()
    {
        if (_weighted.IsEmpty) return;
        _actions.Begin(_random.Pick(_weighted), ChooseNode(), _random.Between(BaseInterval, MaxFaultDuration));
        After(_random.Between(BaseInterval / 2, MaxPause), StartFault);
    }

    /// <summary>Chooses a node. Half of the faults target the leader if there is one, because this finds more bugs.</summary>
    private SimulatedNode ChooseNode()
    {
        var nodes = _cluster.Nodes;
        var randomNode = _random.Pick(nodes);
        return _random.OneIn(2) ? randomNode : nodes.FirstOrDefault(node => node.IsRunning && node.Role == Role.Leader) ?? randomNode;
    }

    /// <summary>Polls for a new leader, and sometimes injects a fault before that leader has committed its first entry.</summary>
    private void CheckForNewLeader()
    {
        var elections = _cluster.Coverage.Elections;
        if (elections > _seenElections && !_weighted.IsEmpty && _random.OneIn(3))
            _actions.Begin(_random.Pick(_weighted), ChooseNode(), _random.Between(BaseInterval, MaxFaultDuration));
        _seenElections = elections;
        After(CheckPeriod, CheckForNewLeader);
    }

    /// <summary>
    /// Restarts nodes that have stopped themselves, after closing their connections. The manual guarantees such a stop after a failed write
    /// (fail-stop), and the invariant <c>NoUnexpectedStop</c> rejects other reasons.
    /// </summary>
    private void RestartStopped()
    {
        foreach (var node in _cluster.Nodes)
            if (!node.IsRunning && node.Failure is not null && !_actions.IsDown(node))
                _actions.TakeDown(node, CrashMode.LoseUnsynced, _random.Between(BaseInterval, MaxFaultDuration));
        After(BaseInterval, RestartStopped);
    }

    private void After(TimeSpan delay, Action action) => _cluster.Simulation.After(delay, () =>
    {
        if (!_isStopped) action();
    });
}
