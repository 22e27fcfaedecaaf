using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// A copy of a simulated node's data directory, like a virtual machine snapshot. The simulator restores it later to test that a node which
/// is rolled back to stale data cannot break Raft's guarantees.
/// </summary>
internal sealed record DirectoryCopy(IReadOnlyDictionary<string, byte[]> Files, int Era, ulong Incarnation, HardState State);
