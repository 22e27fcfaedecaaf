using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Timelines;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// Carries out the planned faults of a <see cref="FaultSearch"/> (the randomized test of a user's application) in one simulated cluster. It
/// starts each fault, ends it after a random duration, and restarts the <i>programs</i> (simulated application processes) that a fault has
/// terminated.
/// </summary>
internal sealed class FaultInjector(SimulatedCluster cluster, SearchOptions options)
{
    private static readonly TimeSpan s_shortest = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan s_restartDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The targets that currently have a fault. Each node, each program and the network between the nodes can have only one fault at a
    /// time. The injector adds itself (<c>this</c>) to stand for the network.
    /// </summary>
    private readonly HashSet<object> _faultedTargets = [];

    public bool HaveAllFaultsEnded => _faultedTargets.Count == 0;

    private FaultActions Actions => field ??= new(cluster, new(cluster.Seed), After);

    private TimeSpan LongestFault => options.GetLongestFault(RequestTimeout);

    private TimeSpan RequestTimeout => cluster.UserHost.RequestTimeout;

    private Timeline Timeline => cluster.Simulation.Timeline;

    /// <summary>
    /// Starts a fault on a program, or on the node that the program uses. Returns false if the target cannot have this fault at the moment.
    /// </summary>
    public bool TryBegin(PlannedFault fault, SimulatedProgram program)
    {
        if (fault.IsExclusive && !HaveAllFaultsEnded) return false;
        var random = new SplitMix64(fault.Seed);
        var duration = ChooseDuration(fault, random);
        var end = cluster.Now + duration;

        // Node faults hit the node that the program last used. A third hit a random node instead, unless the fault must isolate the program
        // together with its own node.
        var node = program.Current.Node ?? program.Link.LastNode ?? cluster.Leader ?? cluster.Nodes[0];
        if (fault.Effect != FaultEffect.DisconnectWithNode && random.OneIn(3))
            node = random.Pick(cluster.Nodes);

        var link = program.Link;
        return fault.Effect switch
        {
            FaultEffect.CrashNode when node.Program is { } owner => options.Faults.HasFlag(SearchFaults.ProgramCrashes) && owner.IsRunning
                && Begin(owner, "loses power", duration, () =>
                {
                    cluster.Crash(node);
                    Restart(owner, owner.Current, duration);
                }),
            FaultEffect.CrashNode => node is { IsRunning: true, IsDurable: true }
                && Begin(node, "loses power", duration, () => Actions.TakeDown(node, CrashMode.LoseUnsynced, duration)),
            FaultEffect.PauseNode => node.IsRunning && Begin(node, "is paused", duration, () => cluster.Pause(node, duration)),
            FaultEffect.DisconnectNode => Partition(
                node, "is cut off from the other nodes", duration, [node.Name], [.. NodeNames.Except([node.Name])]),
            FaultEffect.DisconnectWithNode => Partition(
                node, $"and {program} are cut off from all others", duration,
                [node.Name, program.Name], [.. NodeNames.Concat(ClientNames).Except([node.Name, program.Name])]),
            FaultEffect.Outage => cluster.Nodes.Count > 1 && Partition(
                node, "and all other nodes are cut off from each other", duration, [.. NodeNames.Select(name => new[] { name })]),
            _ when !program.IsRunning => false,
            FaultEffect.Pause => Begin(program, "is paused", duration, () => cluster.Pause(program, duration)),
            FaultEffect.Takeover => BeginTakeover(program, random),
            FaultEffect.LateWrite => BeginLateWrite(program, random),

            // A program with an embedded node reaches the cluster only through that node's connections to its peers.
            FaultEffect.Disconnect or FaultEffect.DropRequests when program.Current.Node is { } own => Partition(
                own, $"in {program} is cut off from the other nodes", duration, [own.Name], [.. NodeNames.Except([own.Name])]),
            FaultEffect.DropResponses or FaultEffect.DropAllResponses when program.Current.Node is { } own => BeginNetworkFault(
                own, $"in {program} receives nothing from the other nodes", duration, () =>
                {
                    foreach (var other in cluster.Nodes.Where(other => other != own)) cluster.CutOneWay(other, own);
                    link.DropsResponsesUntil = end;
                }),
            FaultEffect.Disconnect => Begin(program, "is cut off", duration, () => link.CutUntil = end),
            FaultEffect.DropAllResponses => Begin(program, "receives no responses", duration, () => link.InboundCutUntil = end),
            FaultEffect.DropResponses =>
                Begin(program, "receives no responses to reads and writes", duration, () => link.DropsResponsesUntil = end),
            FaultEffect.DropRequests => Begin(program, "cannot send reads and writes", duration, () => link.DropsRequestsUntil = end),
            _ => TakeDown(program, isGraceful: fault.Effect == FaultEffect.Stop, duration),
        };
    }

    /// <summary>Restarts a program once its process has exited, as a process supervisor would.</summary>
    public void Restart(SimulatedProgram program) => Restart(program, program.Current, s_restartDelay);

    private IEnumerable<string> NodeNames => cluster.Nodes.Select(node => node.Name);

    /// <summary>The programs that use the cluster. Those that only send HTTP requests reach both sides of a partition.</summary>
    private IEnumerable<string> ClientNames => cluster.Programs
        .Where(program => program.Link.LastNode is not null || program.Current.Node is not null)
        .Select(program => program.Name);

    private bool BeginTakeover(SimulatedProgram program, SplitMix64 random)
    {
        if (program.Current.Calls.Leases.TakeoverTime is not { } takeover) return false;
        var duration = ChooseTimeUntilSuccessorHasWorked(takeover, random);
        return Begin(program, "is paused", duration, () => cluster.Pause(program, duration));
    }

    private bool BeginLateWrite(SimulatedProgram program, SplitMix64 random)
    {
        if (program.Current.Calls is not { Leases.Ttl: { } ttl, NextWrite: { } write } || _faultedTargets.Contains(program)) return false;
        var late = new DelayedWrite(cluster, program.Name, write.ToArray());
        var duration = ChooseTimeUntilSuccessorHasWorked(ttl, random);
        return Begin(program, $"is killed, and the network delays its {late}", duration, () =>
        {
            cluster.Crash(program);
            Restart(program, program.Current, s_restartDelay);
            cluster.Simulation.After(duration, late.Deliver);
        }, occupied: late);
    }

    /// <summary>
    /// Most stale writes come after the successor has finished, so that nothing repairs their effect. The others come in the middle of its
    /// work.
    /// </summary>
    private TimeSpan ChooseTimeUntilSuccessorHasWorked(TimeSpan takeover, SplitMix64 random)
    {
        var longest = LongestFault;
        var work = random.OneIn(4) ? random.Below(longest / 8) : random.Between(longest / 4, longest);
        return options.LimitFault(takeover + work);
    }

    private TimeSpan ChooseDuration(PlannedFault fault, SplitMix64 random)
    {
        var longest = LongestFault;
        if (fault.IsShort) return Min(random.Between(s_shortest, longest / 8), longest);

        // A killed or stopped program usually stays down only briefly, as under most supervisors. A quarter stay down eight times as long,
        // because some bugs appear only if other replicas work in the meantime.
        if (fault.Effect is FaultEffect.Kill or FaultEffect.Stop)
            return random.Between(longest / 2, longest) / (random.OneIn(4) ? 2 : 16);

        // Three quarters of the faults that drop requests or responses end just after the request timeout, so that several fit into one
        // seed. The remaining faults last at least that long, and at least half of the longest duration.
        var beyondTimeout = Min(RequestTimeout * 1.1, longest);
        return fault.Effect is FaultEffect.DropResponses or FaultEffect.DropRequests && !random.OneIn(4)
            ? beyondTimeout
            : random.Between(beyondTimeout > longest / 2 ? beyondTimeout : longest / 2, longest);

        static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;
    }

    private void Restart(SimulatedProgram program, UserProcess exitingProcess, TimeSpan delay)
    {
        _faultedTargets.Add(exitingProcess);
        cluster.Simulation.After(delay, () =>
        {
            _faultedTargets.Remove(exitingProcess);
            if (!exitingProcess.Process.IsStopped) Restart(program, exitingProcess, s_restartDelay);
            else if (program.Current == exitingProcess) cluster.Restart(program);
        });
    }

    private bool TakeDown(SimulatedProgram program, bool isGraceful, TimeSpan duration)
    {
        // Skip a one-off job that has completed, because it would not be restarted in production.
        if (program.Current is { IsCompleted: true, IsService: false }) return false;
        isGraceful &= program.Current.RequestStop is not null;
        return Begin(program, isGraceful ? "is stopped" : "is killed and stays down", duration, () =>
        {
            if (isGraceful) cluster.Stop(program);
            else cluster.Crash(program);
            Restart(program, program.Current, duration);
        });
    }

    private bool Partition(SimulatedNode node, string text, TimeSpan duration, params string[][] sides) =>
        BeginNetworkFault(node, text, duration, () => cluster.Partition(sides));

    private bool BeginNetworkFault(SimulatedNode node, string text, TimeSpan duration, Action begin) =>
        Begin(node, text, duration, () => Actions.BeginNetworkFault(begin, duration), occupied: this);

    /// <summary>
    /// Runs <paramref name="begin"/> and records the fault in the timeline. Returns false if <paramref name="occupied"/>, which defaults to
    /// the target, already has a fault.
    /// </summary>
    private bool Begin(object target, string text, TimeSpan duration, Action begin, object? occupied = null)
    {
        occupied ??= target;
        if (!_faultedTargets.Add(occupied)) return false;
        var description = FormattableString.Invariant($"{text} for {duration.TotalSeconds:0.###} s");
        var entry = Timeline.Begin(cluster.Now, TimelineEntryKind.Fault, $"{target}", description);
        After(duration, () =>
        {
            _faultedTargets.Remove(occupied);
            Timeline.End(cluster.Now, entry, "over");
        });
        RunMuted(begin);
        return true;
    }

    private void After(TimeSpan delay, Action action) => cluster.Simulation.After(delay, () => RunMuted(action));

    /// <summary>Runs an action without timeline notes, because the fault already has its own entry.</summary>
    private void RunMuted(Action action)
    {
        Timeline.IsMuted = true;
        action();
        Timeline.IsMuted = false;
    }
}
