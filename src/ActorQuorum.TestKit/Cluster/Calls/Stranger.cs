using ActorQuorum.StateMachine;

namespace ActorQuorum.TestKit.Cluster.Calls;

internal enum StrangerKind
{
    /// <summary>One empty node with the cluster's name, like a member that has lost its disk and has founded a cluster.</summary>
    Empty,

    /// <summary>One node that was restored from a backup of the cluster. It has the same users and leases.</summary>
    Restored,

    /// <summary>An empty cluster from the same files. Its cluster id and member ids are the same.</summary>
    Twin,
}

/// <summary>A node of a second cluster, which runs in the simulation of the first one.</summary>
internal sealed record Stranger(SimulatedNode Node, SimulatedServers Servers)
{
    /// <summary>Runs until the second cluster serves.</summary>
    public static Stranger Start(SimulatedCluster first, StrangerKind kind)
    {
        var nodes = kind == StrangerKind.Twin ? first.Nodes.Count : 1;
        var second = new SimulatedCluster(CommandSet.Current, nodes, ~first.Seed, simulation: first.Simulation);
        var node = second.RunUntilLeader();
        if (kind == StrangerKind.Restored)
        {
            second.Crash(node);
            node = node.RestoreBackup(SaveBackup(first), first.Invariants.Committed.Entries);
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
