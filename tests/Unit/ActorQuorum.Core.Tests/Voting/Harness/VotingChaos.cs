using ActorQuorum.Core.Voting;

namespace ActorQuorum.Core.Tests.Voting.Harness;

/// <summary>
/// Injects random faults for a while, with the safety checks running throughout. It then restarts the nodes that stopped, and
/// requires all nodes to follow one master within a time limit.
/// </summary>
internal sealed class VotingChaos
{
    private static readonly TimeSpan s_convergenceTimeout = TimeSpan.FromSeconds(30);
    private readonly ulong _seed;
    private readonly VotingCoreCluster _cluster;
    private readonly SplitMix64 _random;
    private readonly string[] _names;
    private readonly OnMinority _onMinority;
    private readonly VotingMetric _metric;
    private readonly bool _drifts;

    public VotingChaos(ulong seed)
    {
        _seed = seed;
        _random = new(seed ^ 0xC4A05);
        _cluster = new(seed)
        {
            LostDatagrams = (int)_random.Below(900),
            MaxLatency = TimeSpan.FromMilliseconds(1 + _random.Below(_random.Below(2) == 0 ? 5 : 150)),
        };
        _names = [.. Enumerable.Range(0, 1 + (int)_random.Below(6)).Select(i => $"n{i}")];
        _onMinority = (OnMinority)_random.Below(2);
        _metric = (VotingMetric)_random.Below(2);
        _drifts = _random.Below(2) == 0;
    }

    public VotingCoreCluster Cluster => _cluster;

    public void Run(double seconds)
    {
        foreach (var name in _names)
        {
            Start(name);
            if (_random.Below(3) == 0) _cluster.RunFor(_random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(3)));
        }

        var end = _cluster.Now + TimeSpan.FromSeconds(seconds);
        while (_cluster.Now < end)
        {
            Fault();
            _cluster.RunFor(_random.Between(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(2500)));
        }

        RunUntilConverged();
    }

    private void RunUntilConverged()
    {
        _cluster.Note("faults end");
        _cluster.Heal();
        _cluster.LostDatagrams = 0;
        _cluster.MaxLatency = TimeSpan.FromMilliseconds(2);
        var deadline = _cluster.Now + s_convergenceTimeout;
        while (_cluster.Now < deadline)
        {
            foreach (var name in _names)
            {
                var running = _cluster.Running.Where(node => node.Name == name).ToArray();
                if (running.Length == 0) Start(name);
            }

            _cluster.RunFor(0.5);
            if (HasConverged()) return;
        }

        throw new TimeoutException($"seed {_seed}: the nodes did not converge\n{_cluster}\n{string.Join('\n', _cluster.Log.TakeLast(80))}");
    }

    private bool HasConverged()
    {
        if (_cluster.Running.Count() != _names.Length || _cluster.Masters is not [var master]) return false;
        return _cluster.Running.All(node => node.Master == master.Name && node.Core.Epoch == master.Core.ActingEpoch
            && node.Core.Roster == master.Core.Roster && !master.Core.Roster.IsChanging
            && master.Core.Roster.Members.Length == _names.Length);
    }

    private void Start(string name)
    {
        var rate = _drifts ? 0.85 + (_random.Below(301) / 1000.0) : 1;
        _cluster.Start(
            name, 8000 + (int)_random.Below(200),
            configure: options => options with { OnMinority = _onMinority, Metric = _metric }, rate: rate);
    }

    private void Fault()
    {
        var name = _names[_random.Below(_names.Length)];
        var node = _cluster.Running.LastOrDefault(running => running.Name == name);
        switch (_random.Below(14))
        {
            case 0 or 1 when node is not null: node.Crash(); break;
            case 0 or 1 or 2 or 3: if (node is null) Start(name); break;
            case 4: node?.Pause(_random.Below(3000) / 1000.0); break;
            case 5: node?.Leave(); break;
            case 6 or 7: Partition(); break;
            case 8: OneWay(); break;
            case 9 or 10: _cluster.Note("heal"); _cluster.Heal(); break;
            case 11:
                if (node is not null) node.DiskDelay = TimeSpan.FromMilliseconds(_random.Below(2) == 0 ? 2 : _random.Below(1000));
                break;
            case 12: if (node is not null && _random.Below(4) == 0) Start(name); break;
            case 13: if (node is not null) { node.Crash(); Start(name); } break;
            default: break;
        }
    }

    private void Partition()
    {
        var side = _names.Where(_ => _random.Below(2) == 0).ToArray();
        _cluster.Note($"partition {string.Join(',', side)}");
        _cluster.Cut(side, _names.Except(side));
    }

    private void OneWay()
    {
        var (from, to) = (_names[_random.Below(_names.Length)], _names[_random.Below(_names.Length)]);
        _cluster.Note($"cut {from} to {to}");
        _cluster.Cuts.Add((from, to));
    }
}
