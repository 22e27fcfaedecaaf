using ActorQuorum.Core.Clusters;
using ActorQuorum.StateMachine;

namespace ActorQuorum.TestKit.Cluster.Calls;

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

/// <summary>
/// A node of a second cluster that runs in the same simulation. Tests route a client to it, to check that the client notices when an
/// address leads to the wrong cluster.
/// </summary>
internal sealed record ForeignClusterNode(SimulatedNode Node, SimulatedServers Servers)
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
            node = node.RestoreBackup(SaveBackup(first), first.Invariants.Committed.Entries, intent);
            node.Start();
        }

        first.RunUntil(() => node.Level == Platform.FeatureLevel.Current && node.Role == Role.Leader, "the second cluster serves");
        return new(node, second.Servers);
    }

    public static byte[] SaveBackup(SimulatedCluster cluster)
    {
        Requests.SnapshotExport? export = null;
        cluster.RunUntilLeader().Actors!.Export(new(opened => export = opened, static (_, _) => { }));
        cluster.RunUntil(() => export is not null, "a backup");
        using var open = export!;
        var backup = new byte[open.SizeBytes];
        open.Read(0, backup);
        return backup;
    }
}
