using ActorQuorum.Configuration;

namespace ActorQuorum.Local;

/// <summary>The settings of nodes that form a cluster within this process.</summary>
internal static class LocalNodes
{
    /// <summary>Returns the settings for n1, n2 and so on. Without a data directory, the nodes use in-memory storage.</summary>
    public static IReadOnlyList<NodeOptions> Options(int count, string? dataDirectory)
    {
        // The addresses are just names in the in-memory network, so those stored in the log remain valid after a restart.
        MemberContact[] members = [.. Enumerable.Range(1, count).Select(i => new MemberContact($"n{i}", $"n{i}:1"))];
        var network = InMemoryTransport.Settings($"local{Guid.NewGuid():n}");
        return
        [
            .. members.Select(member => new NodeOptions
            {
                Name = member.Name,
                ClusterName = "local",
                Members = members,
                Storage = dataDirectory is null ? StorageKind.Memory : StorageKind.Disk,
                DataDirectory = dataDirectory is null ? "" : Path.Combine(dataDirectory, member.Name),
                Akka = network,
            }),
        ];
    }
}
