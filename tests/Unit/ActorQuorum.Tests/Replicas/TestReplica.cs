using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Disk;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Tests.Replicas;

/// <summary>Creates the parts of a node n1 that has one other member, n2, and stores its data in memory.</summary>
internal static class TestReplica
{
    private static readonly MemberInfo[] s_members = [new(new(1), "n1", "n1:1", "n1:2"), new(new(2), "n2", "n2:1", "n2:2")];

    public static NodeOptions Options { get; } =
        new() { Name = "n1", ClusterName = "test", DataDirectory = "", Members = [], Storage = StorageKind.Memory };

    /// <summary>Creates a node that has restarted with a log of the given length, and has applied nothing yet.</summary>
    public static Replica CreateRestarted(IPeers peers, int entries, NodeOptions? options = null, ILogger? logger = null)
    {
        var (disk, stored) = (new SimulatedDisk(1), Options with { Storage = StorageKind.Disk, DataDirectory = "data" });
        using (var first = Open())
        {
            var log = Enumerable.Range(1, entries).Select(index => new Entry(index, 1, EntryKind.Command, new byte[1]));
            first.Log.Write([new PersistRequest(0, HardState.Initial with { Term = 1 }, 0, [.. log], entries, 0, 1, [])]);
            first.Log.Close();
        }

        var storage = Open();
        var node = Create(peers, options, snapshots: storage.Snapshots, logger: logger, storage: storage);
        node.ElectionStatus.Core = node.View.Core with { LastIndex = entries };
        return node;

        LiveStorage Open() => LiveStorage.Open(disk, stored, new(1, s_members[0], s_members), () => 1, new());
    }

    public static Replica Create(
        IPeers peers, NodeOptions? options = null, KeyValueStore? store = null, ulong seed = 0, SnapshotFiles? snapshots = null,
        ILogger? logger = null, LiveStorage? storage = null, MemoryBudget? memory = null, DiskSpaceAccount? gauge = null)
    {
        var identity = new ClusterIdentity(1, s_members[0], s_members);
        store ??= new();
        storage ??= LiveStorage.Open(new MemoryFiles(), Options, identity, () => 1, store);
        return new(options ?? Options, identity, storage, store, peers, _ => logger ?? NullLogger.Instance)
        {
            Seed = seed, Snapshots = snapshots, Memory = memory ?? new(1 << 20), Disk = gauge,
        };
    }
}
