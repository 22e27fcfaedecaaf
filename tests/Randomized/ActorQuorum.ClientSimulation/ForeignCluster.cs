using ActorQuorum.Core.Clusters;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;

namespace ActorQuorum.ClientSimulation;

/// <summary>How a foreign cluster resembles the cluster that a client expects.</summary>
internal enum ForeignClusterKind
{
    /// <summary>One empty node with the cluster's name, like a member that has lost its disk and has bootstrapped a new cluster.</summary>
    Empty,

    /// <summary>One node that was restored from a backup of the cluster. It has the same users and leases.</summary>
    Restored,

    /// <summary>Like <see cref="Restored"/>, but the node is a fork, which does not replace the cluster.</summary>
    Drill,

    /// <summary>
    /// An empty cluster that was bootstrapped from the same configuration, so that its cluster ID and member IDs are the same.
    /// </summary>
    Twin,
}

/// <summary>Starts a second cluster in the simulation of a first one. ActorQuorum.Server.Tests compiles this file too.</summary>
internal static class ForeignCluster
{
    /// <summary>Starts the second cluster, and runs the simulation until it is ready for requests.</summary>
    public static ForeignClusterNode Start(SimulatedCluster first, ForeignClusterKind kind)
    {
        var nodes = kind == ForeignClusterKind.Twin ? first.Nodes.Count : 1;
        var second = new SimulatedCluster(CommandSet.Current, nodes, ~first.Seed, simulation: first.Simulation);
        var node = second.RunUntilLeader();
        if (kind is ForeignClusterKind.Restored or ForeignClusterKind.Drill)
        {
            second.Crash(node);
            var intent = kind == ForeignClusterKind.Drill ? ClusterIntent.Fork : ClusterIntent.Recover;
            node = node.RestoreBackup(ForeignClusterNode.SaveBackup(first), first.Invariants.Committed.Entries, intent);
            node.Start();
        }

        first.RunUntil(() => node.Level == FeatureLevel.Current && node.Role == Role.Leader, "the second cluster serves");
        return new(node, second.Servers);
    }
}
