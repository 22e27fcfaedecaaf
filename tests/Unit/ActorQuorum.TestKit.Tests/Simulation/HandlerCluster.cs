using System.Globalization;
using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Processors;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>A cluster with one processor, whose handler a test can replace.</summary>
internal sealed class HandlerCluster : ILogger
{
    public HandlerCluster(int nodes = 3, CommandSet? release = null, Func<NodeOptions, NodeOptions>? configure = null)
    {
        Cluster = new(release ?? CommandSet.Current, nodes, seed: 1, configure, this, builder => builder.AddProcessor("add", Handle));
        Cluster.RunUntilLeader();
        Settle();
    }

    /// <summary>A release whose log holds the commands of processors without their outcomes. See <see cref="Log"/>.</summary>
    public static CommandSet WithoutOutcomes { get; } = CommandSet.Current with { SupportedLevel = FeatureLevel.Outcomes - 1 };

    public SimulatedCluster Cluster { get; }

    public Func<SimulatedNode, ProcessorTransaction, Bytes, Bytes> Handler { get; set; } = (_, store, payload) => Add(store, payload);

    public ProcessorHandler Model { get; set; } = Add;

    public List<(SimulatedNode Node, string Payload)> Calls { get; } = [];

    public List<string> Warnings { get; } = [];

    public SimulatedNode Leader => Cluster.Leader!;

    public SimulatedNode Follower => Cluster.Nodes.Last(node => node != Leader);

    public static Bytes Add(ProcessorTransaction store, Bytes number)
    {
        var sum = int.Parse(store.Get("sum")?.ToString() ?? "0", CultureInfo.InvariantCulture)
            + int.Parse(number.ToString(), CultureInfo.InvariantCulture);
        store.Put("sum", $"{sum}");
        return $"{sum}";
    }

    public static Bytes AddLeniently(SimulatedNode node, ProcessorTransaction store, Bytes number) =>
        Add(store, number.ToString().Replace(",", "", StringComparison.Ordinal));

    public static string[] Problems(SimulatedNode node) =>
        [.. node.Actors!.View.Status.GetOwnProblems().Select(problem => problem.Kind)];

    /// <summary>The thread of a simulated process cannot advance the time.</summary>
    public static void RunOutside(Action action)
    {
        var thread = new Thread(() => Record.Exception(action));
        thread.Start();
        thread.Join();
    }

    /// <summary>Blocks the matching calls while the action runs. Assert afterwards, because the action's exceptions are lost.</summary>
    public void When(SimulatedNode where, string payload, Action action) => Handler = (node, store, number) =>
    {
        var sum = Add(store, number);
        if (node == where && number == payload) RunOutside(action);
        return sum;
    };

    public string[] PayloadsOn(SimulatedNode node) => [.. Calls.Where(call => call.Node == node).Select(call => call.Payload)];

    /// <summary>Returns the handler's result, or the text of the error.</summary>
    public string Call(SimulatedNode node, string payload) => Await(Cluster.Enqueue(node, "add", payload, timeoutSeconds: 7));

    /// <summary>Puts a command into the log as <see cref="WithoutOutcomes"/> did, so that every member runs the handler.</summary>
    public void Log(string payload)
    {
        var index = Leader.Core.Log.LastIndex + 1;
        var command = ProcessFields.Encode("add", Encoding.UTF8.GetBytes(payload));
        Leader.Core.Step(Leader.Actors!.Host.Now, new Propose(long.MinValue, command));
        Cluster.RunUntil(() => Cluster.Nodes.All(node => node.AppliedIndex >= index), "the command is applied");
    }

    public string Await(SimulatedRequest request)
    {
        Cluster.RunUntil(() => request.IsEnded, "the command ends", withinSeconds: 30);
        return request.Message ?? request.Result!.Error ?? new Bytes(request.Result.Payload).ToString();
    }

    public void Restart(params IEnumerable<SimulatedNode> nodes)
    {
        foreach (var node in nodes) Cluster.Crash(node, CrashMode.ProcessOnly);
        foreach (var node in nodes) Cluster.Restart(node);
        Settle();
    }

    public void Settle()
    {
        Cluster.RunFor(TimeSpan.FromSeconds(2));
        Cluster.RunUntilConverged();
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (logLevel >= LogLevel.Warning) Warnings.Add($"{formatter(state, exception)} {exception?.Message}");
    }

    /// <summary>The simulator's model of the log calls the handler too, on no node.</summary>
    private Bytes Handle(ProcessorTransaction store, Bytes payload)
    {
        if (Cluster.Nodes.FirstOrDefault(node => node.Process == SimulatedProcess.Running) is not { } node) return Model(store, payload);
        Calls.Add((node, payload.ToString()));
        return Handler(node, store, payload);
    }
}
