using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Timelines;

namespace ActorQuorum.TestKit.Searches;

/// <summary>Begins and ends the faults of a search. Those of nodes and their network are the <see cref="Nemesis"/>'s own actions.</summary>
internal sealed class AimedFaults
{
    private static readonly TimeSpan s_shortest = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan s_restartDelay = TimeSpan.FromSeconds(1);

    private readonly SimulatedCluster _cluster;
    private readonly SearchOptions _options;
    private readonly FaultActions _actions;

    /// <summary>The nodes and programs that have a fault. Each has one at a time, and so has the network between the nodes.</summary>
    private readonly HashSet<object> _busy = [];

    public AimedFaults(SimulatedCluster cluster, SearchOptions options)
    {
        _cluster = cluster;
        _options = options;
        _actions = new(cluster, new(cluster.Seed), After);
    }

    public bool AreOver => _busy.Count == 0;

    private Timeline Timeline => _cluster.Simulation.Timeline;

    /// <summary>Aims at a program, or at a node that it depends on. Returns false if the target cannot have this fault now.</summary>
    public bool TryBegin(SearchFaults kind, SimulatedProgram? program, bool isHarsh, SplitMix64 random)
    {
        var longest = _options.MaxFault;
        var duration = isHarsh || random.Below(2) == 0 ? random.Between(longest / 2, longest) : random.Between(s_shortest, longest / 8);
        var any = _cluster.Nodes[(int)random.Below(_cluster.Nodes.Count)];
        var node = new[] { program?.Link.LastNode, program?.Link.LastNode, _cluster.Leader, any }[random.Below(4)] ?? any;
        var variant = random.Below(4);
        if (isHarsh)
        {
            node = program?.Link.LastNode ?? node;
            variant = 1;
        }

        if (program is { IsRunning: false }) program = null;
        return kind switch
        {
            SearchFaults.NodeCrashes => node is { IsRunning: true, IsDurable: true }
                && Begin(node, "loses power", duration, () => _actions.TakeDown(node, CrashMode.LoseUnsynced, duration)),
            SearchFaults.Pauses when variant == 0 =>
                node.IsRunning && Begin(node, "is paused", duration, () => _cluster.Pause(node, duration)),
            SearchFaults.Partitions when variant < 3 => CutOff(node, variant == 0 ? null : program, duration),
            _ when program is null => false,
            SearchFaults.Pauses => Begin(program, "is paused", duration, () => _cluster.Pause(program, duration)),
            SearchFaults.Partitions => Begin(program, "is cut off", duration, () => program.Link.CutUntil = _cluster.Now + duration),
            SearchFaults.LostAnswers =>
                Begin(program, "receives no responses", duration, () => program.Link.DeafUntil = _cluster.Now + duration),
            _ => TakeDown(program, isGraceful: variant == 0, duration / (isHarsh ? 16 : 4)),
        };
    }

    /// <summary>Starts a program again once it has ended, as a supervisor would.</summary>
    public void Restart(SimulatedProgram program) => Restart(program, program.Current, s_restartDelay);

    private void Restart(SimulatedProgram program, UserProcess ending, TimeSpan delay)
    {
        _busy.Add(ending);
        _cluster.Simulation.After(delay, () =>
        {
            _busy.Remove(ending);
            if (!ending.Process.IsStopped) Restart(program, ending, s_restartDelay);
            else if (program.Current == ending) _cluster.Restart(program);
        });
    }

    private bool TakeDown(SimulatedProgram program, bool isGraceful, TimeSpan duration)
    {
        // A job that has ended would not run again in production.
        if (program.Current is { IsCompleted: true, IsService: false }) return false;
        isGraceful &= program.Current.RequestStop is not null;
        return Begin(program, isGraceful ? "is stopped" : "is killed and stays down", duration, () =>
        {
            if (isGraceful) _cluster.Stop(program);
            else _cluster.Crash(program);
            Restart(program, program.Current, duration);
        });
    }

    private bool CutOff(SimulatedNode node, SimulatedProgram? companion, TimeSpan duration)
    {
        string[] side = companion is null ? [node.Name] : [node.Name, companion.Name];
        var others = (companion is null ? _cluster.Nodes.Select(other => other.Name) : _cluster.Names).Except(side);
        var text = companion is null ? "is cut off from the other nodes" : $"and {companion} are cut off from all others";
        return Begin(node, text, duration, () => _actions.BeginNetworkFault(() => _cluster.Partition(side, [.. others]), duration), this);
    }

    private bool Begin(object target, string text, TimeSpan duration, Action begin, object? occupied = null)
    {
        occupied ??= target;
        if (!_busy.Add(occupied)) return false;
        var description = FormattableString.Invariant($"{text} for {duration.TotalSeconds:0.###} s");
        var entry = Timeline.Begin(_cluster.Now, StoryKind.Fault, $"{target}", description);
        After(duration, () =>
        {
            _busy.Remove(occupied);
            Timeline.End(_cluster.Now, entry, "over");
        });
        RunMuted(begin);
        return true;
    }

    private void After(TimeSpan delay, Action action) => _cluster.Simulation.After(delay, () => RunMuted(action));

    private void RunMuted(Action action)
    {
        Timeline.IsMuted = true;
        action();
        Timeline.IsMuted = false;
    }
}
