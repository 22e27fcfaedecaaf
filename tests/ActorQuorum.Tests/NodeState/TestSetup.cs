using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.NodeState;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.StateMachine;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Tests.NodeState;

/// <summary>Creates the parts of a node n1 that has one other member, n2, and stores its data in memory.</summary>
internal static class TestSetup
{
    private static readonly MemberInfo[] s_members = [new(new(1), "n1", "n1:1", "n1:2"), new(new(2), "n2", "n2:1", "n2:2")];

    public static NodeOptions Options { get; } =
        new() { Name = "n1", ClusterName = "test", DataDirectory = "", Members = [], Storage = StorageKind.Memory };

    public static NodeSetup Create(
        IPeers peers, NodeOptions? options = null, KeyValueStore? store = null, ulong seed = 0, SnapshotFiles? snapshots = null,
        ILogger? logger = null)
    {
        var identity = new ClusterIdentity(1, s_members[0], s_members);
        store ??= new();
        var storage = NodeStorage.Open(new MemoryFiles(), Options, identity, () => 1, store);
        return new(options ?? Options, identity, storage, store, peers, _ => logger ?? NullLogger.Instance)
        {
            Seed = seed, Snapshots = snapshots, Memory = new(1 << 20),
        };
    }
}
