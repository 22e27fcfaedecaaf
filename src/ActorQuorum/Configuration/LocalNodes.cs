using Akka.Configuration;

namespace ActorQuorum.Configuration;

/// <summary>
/// Creates the settings for a cluster whose nodes all run in this process and communicate through an in-memory transport.
/// <see cref="NodeOptions.Local"/> uses it for development and tests.
/// </summary>
internal static class LocalNodes
{
    private const string InMemory = "ActorQuorum.Remoting.InMemoryTransport, ActorQuorum";

    /// <summary>Returns the <c>akka { }</c> section for the nodes of a network.</summary>
    /// <param name="network">The name of the network, unique in this process. It is the scheme of the nodes' addresses.</param>
    /// <param name="transport">The type of the transport, or null for the in-memory one.</param>
    public static Config NetworkSettings(string network, Type? transport = null) => ConfigurationFactory.ParseString($$"""
        akka.remote {
          enabled-transports = ["akka.remote.memory"]
          memory { transport-class = "{{transport?.AssemblyQualifiedName ?? InMemory}}", network = {{network}} }
        }
        """);

    /// <summary>Returns the settings for n1, n2 and so on. Without a data directory, the nodes use in-memory storage.</summary>
    public static IReadOnlyList<NodeOptions> Options(int count, string? dataDirectory)
    {
        // The addresses are just names in the in-memory network, so those stored in the log remain valid after a restart.
        MemberContact[] members = [.. Enumerable.Range(1, count).Select(i => new MemberContact($"n{i}", $"n{i}:1"))];
        var network = NetworkSettings($"local{Guid.NewGuid():n}");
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
