using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// A copy of a simulated node's data directory, like a virtual machine snapshot. The simulator restores it later to test that a node which
/// is rolled back to stale data cannot break Raft's guarantees.
/// </summary>
/// <param name="Files">The content of each file, by path.</param>
/// <param name="Era">The number in the names of the data subdirectories, which each restore or reset increases.</param>
/// <param name="Incarnation">The unique ID of the data directory.</param>
/// <param name="State">The durable term and vote at the time of the copy.</param>
/// <param name="Join">The node's setting <c>cluster.join</c> at that time, which must match the directory.</param>
internal sealed record DirectoryCopy(
    IReadOnlyDictionary<string, byte[]> Files, int Era, ulong Incarnation, HardState State, ClusterJoin? Join);
