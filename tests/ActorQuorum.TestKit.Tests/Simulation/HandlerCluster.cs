using System.Globalization;
using ActorQuorum.Configuration;
using ActorQuorum.Processors;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>A cluster with one processor, whose handler a test can replace.</summary>
internal sealed class HandlerCluster
{
    public HandlerCluster(int nodes = 3, CommandSet? release = null, Func<NodeOptions, NodeOptions>? configure = null)
    {
        Cluster = new(release ?? CommandSet.Current, nodes, seed: 1, configure, build: builder => builder.AddProcessor("add", Handle));
        Cluster.RunUntilLeader();
        Settle();
    }

    public SimulatedCluster Cluster { get; }

    public Func<SimulatedNode, ProcessorTransaction, Bytes, Bytes> Handler { get; set; } = (_, store, payload) => Add(store, payload);

    public List<(SimulatedNode Node, string Payload)> Calls { get; } = [];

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

    /// <summary>Returns the handler's result, or the text of the error.</summary>
    public string Call(SimulatedNode node, string payload) => Await(Cluster.Enqueue(node, "add", payload, timeoutSeconds: 7));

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

    /// <summary>The simulator's model of the log calls the handler too, on no node.</summary>
    private Bytes Handle(ProcessorTransaction store, Bytes payload)
    {
        if (Cluster.Nodes.FirstOrDefault(node => node.Process == SimulatedProcess.Running) is not { } node) return Add(store, payload);
        Calls.Add((node, payload.ToString()));
        return Handler(node, store, payload);
    }
}
