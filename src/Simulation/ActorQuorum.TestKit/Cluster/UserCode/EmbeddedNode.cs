using ActorQuorum.Node.Instances;
using ActorQuorum.Platform.Threads;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// Runs a node of the simulated cluster inside a program (a simulated application process), behind the program's own
/// <see cref="QuorumNode"/>. The program takes over the node that has the same name: that node restarts on its disk with the application's
/// settings and processors, and from then on pauses and crashes with the program.
/// </summary>
internal sealed class EmbeddedNode(SimulatedCluster cluster, SimulatedNode node, SimulatedProcess process) : IInstanceEnvironment
{
    public ActorLifetime Lifetime => process.Lifetime;

    /// <exception cref="InvalidOperationException">The cluster has other members, or another program is running the node.</exception>
    public static RaftInstance Start(UserProcess program, NodeLifetimeServices services, Action onRoleChanged)
    {
        var cluster = program.Host.Cluster;
        var node = FindNode(program, services);
        program.Threads.RunOutside(() =>
        {
            node.Crash(CrashMode.ProcessOnly);
            cluster.FailDisconnectedRequests();
            node.StartInside(program.Process, services.Options, services.Builder);
        });
        if (program.Process.IsStopped) throw new OperationCanceledException("the process has ended");

        var process = node.Process!;
        node.Program = cluster.Programs.FirstOrDefault(other => other.Current == program);
        program.Node = node;
        process.RunStep = step => program.Threads.RunNodeStep(() => process.Lifetime.Guard(step));
        process.Stepped += () => program.Process.Run(program.Threads.RunQueuedWork);
        var embedded = new EmbeddedNode(cluster, node, process);
        program.Exited += () =>
        {
            // Ending the node completes tasks, whose continuations must be captured and dropped like all work of a dead program.
            if (program.IsCurrent) process.Crash();
            else program.Threads.RunNodeStep(process.Crash);
            embedded.Disconnect();
        };
        return node.CreateInstance(services, embedded, onRoleChanged);
    }

    /// <summary>Closes the node's files and connections after the current step, which may be one of the node's own.</summary>
    public void Disconnect() => cluster.Simulation.After(TimeSpan.Zero, () =>
    {
        if (node.Process != process || !node.HasProcess || node.IsRunning) return;
        node.Crash(CrashMode.ProcessOnly);
        cluster.FailDisconnectedRequests();
    });

    public ValueTask DisposeAsync()
    {
        process.Crash();
        Disconnect();
        return ValueTask.CompletedTask;
    }

    private static SimulatedNode FindNode(UserProcess program, NodeLifetimeServices services)
    {
        var nodes = program.Host.Cluster.Nodes;
        var members = services.Options.Members.Select(member => member.Name).ToList();
        var node = nodes.FirstOrDefault(candidate => candidate.Name == services.Options.Name);
        if (node is null || !node.Options.Members.Select(member => member.Name).ToHashSet().SetEquals(members))
        {
            throw new InvalidOperationException(
                $"the application starts the node {services.Options.Name} of the members {string.Join(", ", members)}, but the simulated "
                + $"cluster has {string.Join(", ", nodes)}. Start the cluster from the application's settings, as in "
                + "new SearchOptions { Start = seed => SimulatedCluster.Load(\"cluster.conf\", seed) }.");
        }

        if (program.Node is { IsRunning: true } first)
            throw new InvalidOperationException($"{program.Name} already runs the node {first}. Start one program for each node.");
        return node is { IsRunning: true, Process.Host: not null }
            ? throw new InvalidOperationException($"{node.Program} already runs the node {node}. Give each replica its own node name.")
            : node;
    }
}
