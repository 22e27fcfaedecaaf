namespace ActorQuorum.StateMachine.Views;

/// <summary>
/// The immutable state that the state machine publishes to other threads after applying log entries: a read view, and the sizes for
/// enforcing quotas.
/// </summary>
/// <param name="AppliedIndex">The last applied entry.</param>
/// <param name="AppliedTerm">Its term. Zero if no entry was applied or installed since the node started.</param>
/// <param name="View">The keys, leases, users and alarms.</param>
/// <param name="SizeBytes">The size that counts toward the quota, including old versions.</param>
/// <param name="QuotaBytes">The size at which the leader starts to reject commands that need memory.</param>
/// <param name="RevisionToCompact">
/// The revision to compact to in order to stay within the quota. Zero if no compaction is needed, or if it would not help.
/// </param>
/// <param name="IsFreeing">Whether the versions of an earlier compaction are still being freed.</param>
internal sealed record PublishedState(
    long AppliedIndex, long AppliedTerm, KeyValueView View, long SizeBytes, long QuotaBytes, long RevisionToCompact, bool IsFreeing)
{
    /// <summary>The <see cref="StoreBytes"/> at which the leader starts to reject commands that need space.</summary>
    public long DiskQuotaBytes { get; init; } = long.MaxValue;

    /// <summary>Whether <see cref="SizeBytes"/> includes the keys in SSTables.</summary>
    public bool CountsAllKeys { get; init; } = true;

    /// <summary>The size of the keys that <see cref="SizeBytes"/> does not include.</summary>
    public long UncountedBytes { get; init; }

    /// <summary>
    /// The approximate memory usage: everything except the keys, plus the keys in the active memtable (<c>TreeBytes</c>) and in the
    /// memtables that are waiting to be flushed (<c>Older.MemoryBytes</c>).
    /// </summary>
    public long MemoryBytes =>
        SizeBytes + UncountedBytes - View.Keys.Sizes.TotalBytes + View.Index.TreeBytes.Keys + View.Index.Older.MemoryBytes;

    /// <summary>The size of the whole store: its keys and its values on the disk, including old versions.</summary>
    public long StoreBytes => SizeBytes + UncountedBytes + View.Keys.Sizes.DiskBytes;

    /// <summary>The disk space that the store needs: its values, its index, and the free space for rewriting a part of the index.</summary>
    public long FootprintBytes
    {
        get
        {
            // Without SSTables, a snapshot rewrites all keys before it deletes the previous one. The keys then count twice.
            var index = View.Index;
            if (!index.HasFiles) return StoreBytes + SizeBytes + UncountedBytes;

            // Leases, users and the like are stored in the snapshot, and two snapshots exist while a new one is written. StepBytes is the
            // temporary space that one step of a merge needs.
            var otherBytes = SizeBytes + UncountedBytes - index.Sizes.TotalBytes;
            return index.Sizes.DiskBytes + index.StoredKeyBytes + index.Older.StepBytes + (2 * otherBytes);
        }
    }

    /// <summary>
    /// The memory of the keys that the newest revision has deleted, if the history is already compacted up to that revision, and otherwise
    /// zero. Only a compaction to a later revision can free it, and that takes another write. The quota check must therefore ignore this
    /// memory, or a full store could never accept that write.
    /// </summary>
    public long PinnedBytes =>
        View.Compacted == View.Revision && !IsFreeing ? View.Keys.Sizes.TotalBytes - View.Keys.Sizes.LatestBytes : 0;
}
