using ActorQuorum.Configuration;
using ActorQuorum.Processors;

namespace ActorQuorum.Tests.Node;

/// <summary>Nodes of one cluster in this process, with data on disk and TCP connections over loopback.</summary>
internal class DiskCluster(int count) : InProcessCluster("disk", Loopback.CreateMembers(count))
{
    private readonly ScratchFolder _folder = ScratchFolder.InTemp();

    protected override Action<QuorumBuilder> ConfigureEach => builder => builder.AddProcessor("note", Note);

    public static async Task<DiskCluster> StartAsync(int count)
    {
        var cluster = new DiskCluster(count);
        foreach (var member in cluster.Members) await cluster.StartAsync(member.Name);
        return cluster;
    }

    public override NodeOptions Options(string name) => base.Options(name) with { DataDirectory = _folder.GetPath(name) };

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _folder.Dispose();
    }

    private static Bytes Note(ProcessorTransaction store, Bytes payload)
    {
        store.Put(payload, "noted");
        return payload;
    }
}
