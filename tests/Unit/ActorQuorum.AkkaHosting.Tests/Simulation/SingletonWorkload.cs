using ActorQuorum.AkkaHosting.Singletons;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Programs;
using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Tests.Simulation;

/// <summary>Hosts a quorum singleton in the process of each node. Sometimes an actor system stops its singleton and is replaced.</summary>
internal sealed class SingletonWorkload(ProgramSet programs) : IWorkload
{
    public const string Name = "worker";

    private const int FaultsPerShutdown = 3;

    private static readonly TimeSpan s_checkInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan s_maxWorkTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan s_maxFaultInterval = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan s_maxShutdownTime = TimeSpan.FromSeconds(3);

    private readonly SimulatedCluster _cluster = programs.Cluster;
    private readonly LocksAreExclusive _invariant = programs.Locks;
    private readonly Dictionary<int, ProgramProcess> _programs = [];
    private bool _isFinished;

    /// <summary>Follows the restarts and the clock drift of the nodes.</summary>
    public void Start()
    {
        if (_isFinished) return;
        foreach (var node in _cluster.Nodes.Where(node => node.IsRunning))
        {
            if (!_programs.TryGetValue(node.Number, out var program) || program.Process.IsStopped)
                program = _programs[node.Number] = StartProgram(node);
            program.Process.Clock.DriftPerMillion = node.ClockDriftPerMillion;
        }

        _cluster.Simulation.After(s_checkInterval, Start);
    }

    public void Finish(double withinSeconds)
    {
        var counts = _invariant.GetCounts(Name);
        var steps = counts.WorkSteps;
        _cluster.RunUntil(() => counts.WorkSteps > steps, "the singleton works", withinSeconds);
        _isFinished = true;
        foreach (var program in _programs.Values) program.Process.Crash();
    }

    private ProgramProcess StartProgram(SimulatedNode node)
    {
        var clock = new DriftingClock(_cluster.Simulation);
        var store = programs.Embed(node);
        var setup = new QuorumSetup(store) { SingletonNode = new SimulatedSingletonNode(node, store, clock) };
        var process = new SimulatedProcess(_cluster.Simulation, node.Number, clock, () => node.MaxTurnDelay, extraSetup: setup)
        {
            Host = node.Process,
        };
        var program = new ProgramProcess(programs.Host, $"the singleton on {node.Name}", process);
        program.Start(() => RunAsync(program, node));
        return program;
    }

    private async Task RunAsync(ProgramProcess program, SimulatedNode node)
    {
        var system = program.Process.System;
        QuorumSingleton.Host(system, Name, term => CreateWorker(new(Name, program, term)), program.Time);
        while (true)
        {
            await program.DelayAsync(s_maxFaultInterval);
            if (!programs.HasFaults) return;
            if (programs.Random.Below(FaultsPerShutdown) == 0) break;
            if (node == _cluster.Leader) PauseDuringHandOver(program, node);
        }

        _cluster.TraceFault($"shut down {program.Name}");
        await SingletonHost.For(system).StopOnceAsync();
        await program.DelayAsync(s_maxShutdownTime);
        program.Process.Crash();
    }

    /// <summary>Pauses only the actor system, as if its threads were starved. The pauses of nodes are often too short.</summary>
    private void PauseDuringHandOver(ProgramProcess program, SimulatedNode node)
    {
        program.Process.Pause(programs.Random.Between(TimeSpan.Zero, s_maxPause));
        _cluster.Simulation.After(TimeSpan.Zero, () => _cluster.HandOver(node));
    }

    /// <summary>A singleton begins with its first message, because the gate does not hold back its constructor.</summary>
    private Props CreateWorker(LockTenure holder)
    {
        var hasBegun = false;
        Action<LockTenure> work = _ =>
        {
            if (hasBegun) _invariant.RecordWork(holder);
            else _invariant.Begin(holder);
            hasBegun = true;
        };
        Action onStopped = () =>
        {
            if (hasBegun) _invariant.End(holder, isLost: holder.Program.Process.Host != _cluster.Leader?.Process);
        };
        var lifetime = programs.Random.Between(TimeSpan.Zero, s_maxWorkTime);
        return Props.Create(() => new Worker(holder, work, onStopped, lifetime));
    }
}
