using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Index;

/// <summary>The memory usage of the keys in an index, maintained incrementally with each edit.</summary>
/// <param name="TotalBytes">The size of all keys and all their versions.</param>
/// <param name="LatestBytes">The size of the live keys and their newest versions, which a compaction cannot free.</param>
internal readonly record struct KeySizes(long TotalBytes, long LatestBytes)
{
    /// <summary>The overhead per key: the array header and the slot in the tree.</summary>
    private const int KeyBytes = 50;

    /// <summary>The overhead per version: the object, its slot in the history, and the value's array header.</summary>
    private const int VersionBytes = 110;

    private const int LeasedKeyBytes = 70;

    /// <summary>Adds the size of a new version. <paramref name="previous"/> is null if the key is new to the index.</summary>
    public KeySizes With(KeyVersion version, KeyVersion? previous) => new(
        TotalBytes + GetSize(version) + (previous is null ? GetSize(version.Key) : 0),
        LatestBytes + GetLiveSize(version) - (previous is null ? 0 : GetLiveSize(previous)));

    /// <summary>Subtracts the sizes of a version's predecessors. Call this method before unlinking them.</summary>
    public KeySizes WithoutOlderThan(KeyVersion version)
    {
        var totalBytes = TotalBytes;
        for (var older = version.Older; older is not null; older = older.Older) totalBytes -= GetSize(older);
        return this with { TotalBytes = totalBytes };
    }

    /// <summary>Subtracts the size of a removed key whose only remaining version is a tombstone.</summary>
    public KeySizes Without(KeyVersion tombstone) => this with { TotalBytes = TotalBytes - GetSize(tombstone) - GetSize(tombstone.Key) };

    private static long GetLiveSize(KeyVersion version) => version.IsLive ? GetSize(version) + GetSize(version.Key) : 0;

    private static long GetSize(byte[] key) => KeyBytes + key.Length;

    private static long GetSize(KeyVersion version) => VersionBytes + version.Value.Length + (version.Lease == 0 ? 0 : LeasedKeyBytes);
}
