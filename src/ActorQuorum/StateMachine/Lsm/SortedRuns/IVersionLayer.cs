using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// An immutable layer of the key index's LSM tree: either an <see cref="IVersionLayer"/>, which stores versions, or a
/// <see cref="RangeTombstone"/>, which deletes ranges. A key's versions in one layer are newer than its versions in the layers below.
/// </summary>
internal interface ILayer
{
    /// <summary>No version has a higher revision.</summary>
    long LastRevision { get; }

    /// <summary>
    /// The change in the number of live keys that this layer causes: the keys that it creates, minus those that it deletes.
    /// </summary>
    int NetKeys { get; }

    /// <summary>The size of all versions, including compacted ones.</summary>
    StoredBytes Bytes { get; }

    /// <summary>Returns the size that compacting this layer's changes after a revision would free.</summary>
    StoredBytes MeasureHistory(long afterRevision);
}

/// <summary>An LSM layer that stores key versions in key order: a memtable, or a sorted run of SSTables.</summary>
/// <remarks>
/// A key's <em>head</em> is its newest version in the run. A tombstone counts as a head only if it hides a live version in an older layer,
/// so keys that are created and deleted within one run cost nothing when the current state is read. Any thread can read. A run can contain
/// compacted versions. A method that cannot read a file throws <see cref="Durability.Values.ValueUnavailableException"/>, and never returns
/// a wrong result.
/// </remarks>
internal interface IVersionLayer : ILayer
{
    /// <summary>The revision that selects the newest version of each key.</summary>
    const long Newest = long.MaxValue;

    KeyVersion? FindHead(ReadOnlySpan<byte> key);

    /// <summary>Returns the newest version up to a revision, which can be a tombstone.</summary>
    KeyVersion? Find(ReadOnlySpan<byte> key, long revision);

    /// <summary>
    /// Returns how many keys below <paramref name="key"/> this layer creates, minus how many it deletes, without visiting those keys.
    /// </summary>
    int CountBelow(ReadOnlySpan<byte> key);

    /// <summary>Lists the heads in key order.</summary>
    IEnumerable<KeyVersion> Heads(ReadOnlyMemory<byte> from);

    /// <summary>
    /// Lists all versions in key order, newest first within a key. For the key <paramref name="from"/>, versions newer than
    /// <paramref name="revision"/> are skipped.
    /// </summary>
    /// <remarks>The oldest version of each key has a valid <see cref="KeyVersion.ShadowsLive"/>.</remarks>
    IEnumerable<KeyVersion> Versions(ReadOnlyMemory<byte> from, long revision);

    /// <summary>Lists the changes by revision and key. Compacted changes, and those of keys outside the range, can be missing.</summary>
    IEnumerable<KeyChange> Changes(long fromRevision, KeyRange keys);

    /// <summary>Lists the keys that this run has attached to a lease, from a key on. A newer layer may have detached them.</summary>
    IEnumerable<byte[]> LeaseKeys(long lease, byte[] from);
}

/// <summary>An entry in a layer's list of changes, which is ordered by revision and then by key.</summary>
/// <param name="Revision">The revision. Several changes of the key in one transaction are combined.</param>
/// <param name="Key">The key.</param>
/// <param name="NetKeys">1 if the change creates the key, and -1 if it deletes it.</param>
/// <param name="History">The size that compacting the change frees.</param>
internal readonly record struct KeyChange(long Revision, byte[] Key, int NetKeys, StoredBytes History)
{
    public int CompareTo(KeyChange other) =>
        Revision != other.Revision ? Revision.CompareTo(other.Revision) : Key.AsSpan().SequenceCompareTo(other.Key);
}
