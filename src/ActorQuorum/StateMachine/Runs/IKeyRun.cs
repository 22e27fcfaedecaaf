using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Runs;

/// <summary>
/// An immutable part of the key index: an <see cref="IKeyRun"/> or a <see cref="Removal"/>. Layers lie on top of each other. A key's
/// versions in one layer are newer than its versions in the layers below.
/// </summary>
internal interface ILayer
{
    /// <summary>No version has a higher revision.</summary>
    long LastRevision { get; }

    /// <summary>The number of live keys with this layer, minus the number without it.</summary>
    int NetKeys { get; }

    /// <summary>The size of all versions, including compacted ones.</summary>
    StoredBytes Bytes { get; }

    /// <summary>Sums <see cref="KeyChange.History"/> after a revision.</summary>
    StoredBytes MeasureHistory(long afterRevision);
}

/// <summary>
/// A layer that stores versions, in memory or in files. A key's <em>head</em> is its newest version in a run, unless the key is deleted
/// both there and below. So keys that come and go within a run cost nothing in a read of the newest revision.
/// </summary>
/// <remarks>
/// Any thread can read. A run can have versions that are compacted. A method that cannot read a file throws
/// <see cref="Durability.Values.ValueUnavailableException"/>, and never returns a wrong result.
/// </remarks>
internal interface IKeyRun : ILayer
{
    /// <summary>The revision that selects the newest version of each key.</summary>
    const long Newest = long.MaxValue;

    KeyVersion? FindHead(ReadOnlySpan<byte> key);

    /// <summary>Returns the newest version up to a revision, which can be a tombstone.</summary>
    KeyVersion? Find(ReadOnlySpan<byte> key, long revision);

    /// <summary>Returns the part of <see cref="ILayer.NetKeys"/> below a key, without visiting those keys.</summary>
    int CountBelow(ReadOnlySpan<byte> key);

    /// <summary>Lists the heads in key order.</summary>
    IEnumerable<KeyVersion> Heads(ReadOnlyMemory<byte> from);

    /// <summary>Lists all versions by key, newest first. Those of the first key begin at a revision.</summary>
    /// <remarks>The last version of each key knows whether the key is live below the run.</remarks>
    IEnumerable<KeyVersion> Versions(ReadOnlyMemory<byte> from, long revision);

    /// <summary>Lists the changes by revision and key. Compacted changes, and those of keys outside the range, can be missing.</summary>
    IEnumerable<KeyChange> Changes(long fromRevision, KeyRange keys);

    /// <summary>Lists the keys that this run has attached to a lease, from a key on. A newer layer may have detached them.</summary>
    IEnumerable<byte[]> LeaseKeys(long lease, byte[] from);
}

/// <param name="Revision">The revision. A transaction can change a key more than once.</param>
/// <param name="Key">The key.</param>
/// <param name="NetKeys">1 if the change creates the key, and -1 if it deletes it.</param>
/// <param name="History">The size that compacting the change frees.</param>
internal readonly record struct KeyChange(long Revision, byte[] Key, int NetKeys, StoredBytes History)
{
    public int CompareTo(KeyChange other) =>
        Revision != other.Revision ? Revision.CompareTo(other.Revision) : Key.AsSpan().SequenceCompareTo(other.Key);
}
