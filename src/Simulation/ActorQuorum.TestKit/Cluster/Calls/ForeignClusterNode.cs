namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// A node of a second cluster that runs in the same simulation. Tests route a client to it, to check that the client notices when an
/// address leads to the wrong cluster.
/// </summary>
internal sealed record ForeignClusterNode(SimulatedNode Node, SimulatedServers Servers)
{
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
