using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>The files of a data directory at one moment, as a snapshot of a virtual machine would have them.</summary>
internal sealed record DirectoryCopy(IReadOnlyDictionary<string, byte[]> Files, int Era, ulong Incarnation, HardState State);
