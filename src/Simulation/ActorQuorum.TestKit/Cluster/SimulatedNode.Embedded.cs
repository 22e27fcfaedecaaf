using ActorQuorum.Configuration;
using ActorQuorum.Node.Instances;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster;

// Lets an application embed the node. UserCode.EmbeddedNode connects the two.
public sealed partial class SimulatedNode
{
    /// <summary>The program (simulated application process) that embeds this node, or null if the node is a server of its own.</summary>
    internal SimulatedProgram? Program { get; set; }

    /// <summary>
    /// Starts the node in an application's process, with the application's settings and processors. The node keeps its identity and its
    /// kind of storage.
    /// </summary>
    internal void StartInside(SimulatedProcess application, NodeOptions options, QuorumBuilder builder)
    {
        Options = WithFixedMemory(options) with
        {
            ClusterName = Options.ClusterName, Members = Options.Members, Join = Options.Join, JoinAddresses = [],
            DataDirectory = Options.DataDirectory, Storage = Options.Storage,
        };
        Builder = builder;
        StartProcess(application);
    }

    /// <summary>Returns the running node as the instance behind a <see cref="QuorumNode"/>.</summary>
    internal RaftInstance CreateInstance(NodeLifetimeServices services, IInstanceEnvironment environment, Action onRoleChanged) =>
        RaftInstance.Adopt(services, environment, Actors!, onRoleChanged);
}
