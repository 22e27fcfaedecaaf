using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Core.Voting;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Voting;

/// <summary>
/// Injects random faults into a simulated broadcast election, reproducibly from a seed, like Jepsen's nemesis. Each seed disables some
/// faults and weights the rest differently (swarm testing).
/// </summary>
internal sealed class VotingNemesis : SimulatedAgent
{
    private const int WeightDoublings = 3;
    private const int MaxDriftPerMillion = 150_000;
    private const int MaxDuplicateNames = 2;
    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan s_maxFaultDuration = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_baseInterval = TimeSpan.FromMilliseconds(100);
    private readonly VotingCluster _cluster;
    private readonly SplitMix64 _random;
    private readonly Func<VotingOptions, VotingOptions> _configure;

    /// <summary>
    /// The faults that this seed has enabled. Each appears one, two or four times, which is its weight in a random choice.
    /// </summary>
    private readonly ImmutableArray<VotingFaultKind> _weighted;
    private readonly SortedSet<int> _pendingRestarts = [];
    private int _duplicateNames;

    public VotingNemesis(
        VotingCluster cluster, ulong seed, IReadOnlyCollection<VotingFaultKind> faults, Func<VotingOptions, VotingOptions> configure)
        : base(cluster.Simulation)
    {
        _cluster = cluster;
        _random = new(seed ^ 0x0DD5_EED5);
        _configure = configure;
        _weighted =
        [
            .. faults.Order().Where(_ => !_random.OneIn(3))
                .SelectMany(fault => Enumerable.Repeat(fault, _random.PickPowerOfTwo(WeightDoublings))),
        ];
        After(_random.Below(s_maxPause), StartFault);
        After(s_baseInterval, RestartStopped);
    }

    public static ImmutableArray<VotingFaultKind> All { get; } = [.. Enum.GetValues<VotingFaultKind>()];

    /// <summary>Ends all faults except clock drift. Call <see cref="StartMissing"/> to restart the stopped nodes.</summary>
    public void Stop()
    {
        IsStopped = true;
        _pendingRestarts.Clear();
        _cluster.Network.Heal();
        foreach (var voter in _cluster.Voters)
        {
            voter.Pause(TimeSpan.Zero);
            voter.DiskLatency = DiskLatency.Fast;
            voter.MaxTurnDelay = TimeSpan.Zero;
        }
    }

    public void StartMissing()
    {
        foreach (var name in _cluster.Voters.Select(voter => voter.Name).Distinct().ToArray())
            if (!_cluster.Running.Any(voter => voter.Name == name)) Start(_cluster[name], _cluster[name].Port);
    }

    private void StartFault()
    {
        if (_weighted.IsEmpty) return;
        var fault = _random.Pick(_weighted);
        var voter = ChooseVoter();
        _cluster.Coverage.Faults++;
        TraceFault($"{fault} {voter.Number} {voter.Name}");
        Begin(fault, voter, _random.Between(s_baseInterval, s_maxFaultDuration));
        After(_random.Between(s_baseInterval / 2, s_maxPause), StartFault);
    }

    /// <summary>Chooses a node. Half of the faults target a master if there is one.</summary>
    private SimulatedVoter ChooseVoter()
    {
        var randomVoter = _random.Pick(_cluster.Voters);
        return _random.OneIn(2) ? randomVoter : _cluster.Masters.FirstOrDefault() ?? randomVoter;
    }

    private void Begin(VotingFaultKind fault, SimulatedVoter voter, TimeSpan duration)
    {
        switch (fault)
        {
            case VotingFaultKind.Crash: TakeDown(voter, duration, voter.Port); break;
            case VotingFaultKind.Restart: TakeDown(voter, TimeSpan.FromMilliseconds(_random.Below(300)), voter.Port); break;

            // Move restarts the node on another port.
            case VotingFaultKind.Move: TakeDown(voter, duration / 4, 8000 + (int)_random.Below(1000)); break;
            case VotingFaultKind.Pause: voter.Pause(duration / 2); break;
            case VotingFaultKind.Partition: Partition(duration); break;
            case VotingFaultKind.OneWayCut: CutOneWay(voter, duration); break;
            case VotingFaultKind.BlackHole: Isolate(voter, duration); break;
            case VotingFaultKind.LostDatagrams: _cluster.Network.LostDatagramsPerThousand = 500 + (int)_random.Below(500); break;
            case VotingFaultKind.SlowNetwork: SlowDownNetwork(duration); break;
            case VotingFaultKind.Stray: _cluster.Network.ReorderedPerThousand = (int)_random.Below(200); break;
            case VotingFaultKind.ClockDrift:
                voter.ClockDriftPerMillion = _random.Below((2 * MaxDriftPerMillion) + 1) - MaxDriftPerMillion;
                break;
            case VotingFaultKind.SlowDisk:
                voter.DiskLatency = new(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(10 + _random.Below(900)));
                break;
            case VotingFaultKind.Starve: Starve(voter, duration); break;

            // Dispatch is a graceful shutdown.
            case VotingFaultKind.Dispatch: voter.Leave(); break;
            case VotingFaultKind.Twin: StartNodeWithSameName(voter); break;
            default: throw new InvalidOperationException($"unknown fault {fault}");
        }
    }

    private void TakeDown(SimulatedVoter voter, TimeSpan duration, int port)
    {
        if (!voter.IsRunning) return;
        voter.Crash(_random.PickCrashMode());
        RestartAfter(duration, voter, port);
    }

    private void RestartAfter(TimeSpan delay, SimulatedVoter voter, int port)
    {
        _pendingRestarts.Add(voter.Number);
        After(delay, () =>
        {
            if (_pendingRestarts.Remove(voter.Number)) Start(voter, port);
        });
    }

    private void Start(SimulatedVoter voter, int port)
    {
        if (voter.IsRunning) return;
        TraceFault($"{voter.Number} {voter.Name} starts on {port}");
        voter.Start(port, _configure);
    }

    private void Partition(TimeSpan duration)
    {
        _cluster.Disconnect([.. _cluster.Voters.Where(_ => _random.OneIn(2))]);
        After(_random.OneIn(3) ? duration + s_maxFaultDuration : duration, _cluster.Network.Heal);
    }

    private void CutOneWay(SimulatedVoter voter, TimeSpan duration)
    {
        var other = _random.Pick(_cluster.Voters);
        _cluster.Network.Links.Cut(voter.Number, other.Number);
        After(duration, _cluster.Network.Heal);
    }

    private void Isolate(SimulatedVoter voter, TimeSpan duration)
    {
        _cluster.Disconnect([voter]);
        After(duration, _cluster.Network.Heal);
    }

    private void SlowDownNetwork(TimeSpan duration)
    {
        _cluster.Network.Links.MaxLatency = TimeSpan.FromMilliseconds(2 + _random.Below(300));
        After(duration, () => _cluster.Network.Links.MaxLatency = TimeSpan.FromMilliseconds(2));
    }

    /// <summary>Simulates CPU starvation: each run of an actor's mailbox (a <i>turn</i>) starts after a random delay.</summary>
    private void Starve(SimulatedVoter voter, TimeSpan duration)
    {
        voter.MaxTurnDelay = TimeSpan.FromMilliseconds(_random.Below(120));
        After(duration, () => voter.MaxTurnDelay = TimeSpan.Zero);
    }

    private void StartNodeWithSameName(SimulatedVoter voter)
    {
        if (_duplicateNames++ >= MaxDuplicateNames) return;
        Start(_cluster.Add(voter.Name), voter.Port);
    }

    /// <summary>
    /// Restarts stopped nodes after a delay, as an operator would, unless another node with the same name is running.
    /// </summary>
    private void RestartStopped()
    {
        foreach (var voter in _cluster.Voters)
        {
            if (voter.IsRunning || _pendingRestarts.Contains(voter.Number) || _cluster.Running.Any(other => other.Name == voter.Name))
                continue;
            var port = _random.OneIn(2) ? voter.Port : 8000 + (int)_random.Below(1000);
            RestartAfter(_random.Between(s_baseInterval, s_maxFaultDuration), voter, port);
        }

        After(s_baseInterval, RestartStopped);
    }

    private void TraceFault(string text) => _cluster.Simulation.Trace.Add(TraceKind.Fault, text);
}
