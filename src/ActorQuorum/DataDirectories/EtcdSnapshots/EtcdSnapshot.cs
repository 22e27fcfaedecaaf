using ActorQuorum.StateMachine;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>
/// The verified content of an etcd snapshot, as <see cref="EtcdSnapshotReader"/> returns it for an import. The same file and options always
/// give the same content, so that all members of the new cluster start with the same state.
/// </summary>
/// <param name="Store">The keys, leases, users and roles.</param>
/// <param name="Index">The last entry that etcd had applied; at least 1.</param>
/// <param name="Term">The term of that entry, or 1 before etcd 3.5.</param>
/// <param name="Hash">The SHA-256 hash of the database.</param>
internal sealed record EtcdSnapshot(KeyValueStore Store, long Index, long Term, byte[] Hash)
{
    /// <summary>The version of etcd's cluster, such as 3.5. Null if the file does not have it.</summary>
    public Version? Version { get; init; }

    /// <summary>The size of the largest live key with its value.</summary>
    public int LargestBytes { get; init; }

    /// <summary>Warnings about the data, for the operator.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];
}
