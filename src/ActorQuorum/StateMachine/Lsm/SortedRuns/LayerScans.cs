using System.Collections.Immutable;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// Range scans across all layers of the LSM tree (<see cref="LayerStack"/>). A scan merges the layers in key order, and the newest layer
/// that has a key decides its state. After a long stretch of deleted keys or old versions, the scan seeks past them instead of reading on,
/// which keeps queue-like workloads fast.
/// </summary>
internal static class LayerScans
{
    /// <summary>After this many consecutive rows that yield nothing, seeking is cheaper than scanning.</summary>
    private const int MaxUselessRows = 128;

    /// <summary>
    /// The cost of a seek, in scanned rows, for each of the <see cref="LayerStack.MaxCountedKeys"/>. A seek counts key ranges about twenty
    /// times, and each count may have to look up that many keys in the range tombstones of revoked leases.
    /// </summary>
    private const long RowsPerCountedKey = 64;

    /// <summary>
    /// Merges the heads (each key's newest version in a layer) of all layers, from a key on. For equal keys, the newest layer comes first.
    /// </summary>
    public static SortedMerge<KeyVersion> MergeHeads(ImmutableArray<ILayer> layers, byte[] from) =>
        new(layers.Select(layer => (layer as IVersionLayer)?.Heads(from) ?? []), SortedMerge.ByKey);

    /// <summary>Lists the newest version of each live key in the range.</summary>
    public static IEnumerable<KeyVersion> ScanNewest(this LayerStack runs, KeyRange keys)
    {
        var maxDeleted = GetMaxDeleted(runs);
        var layers = runs.HasRangeTombstones ? ListAboveRangeTombstone(runs, keys) : runs.All;
        var from = keys.From;
        while (from is not null)
        {
            using var heads = MergeHeads(layers, from);
            byte[]? key = null;
            for (var deleted = 0L; deleted < maxDeleted;)
            {
                if (!heads.MoveNext() || keys.EndsBefore(heads.Current.Key)) yield break;
                var head = heads.Current;
                if (head.HasKey(key)) continue;
                key = head.Key;
                var isLive = runs.IsLive(head, heads.Source);
                deleted = isLive ? 0 : deleted + 1;
                if (isLive) yield return head;
            }

            from = SkipDeleted(runs, key!, keys);
        }
    }

    /// <summary>
    /// Lists the keys of a lease with their newest versions. Each key is looked up, because older layers still list keys that have since
    /// been detached.
    /// </summary>
    /// <param name="runs">The layers.</param>
    /// <param name="keys">The range.</param>
    /// <param name="lease">The lease.</param>
    /// <param name="isUnchecked">
    /// Selects keys to return without that lookup. They have no version, and may no longer belong to the lease.
    /// </param>
    public static IEnumerable<(byte[] Key, KeyVersion? Newest)> ScanLease(
        this LayerStack runs, KeyRange keys, long lease, Func<byte[], bool>? isUnchecked = null)
    {
        var maxDeleted = GetMaxDeleted(runs);
        for (var from = keys.From; from is not null;)
        {
            var start = from;
            using var listed = new SortedMerge<byte[]>(
                runs.All.OfType<IVersionLayer>().Select(run => run.LeaseKeys(lease, start)),
                static (left, right) => left.AsSpan().SequenceCompareTo(right));
            using var lookup = new AscendingLookup(runs);
            byte[]? key = null;
            for (var deleted = 0L; deleted < maxDeleted;)
            {
                if (!listed.MoveNext() || keys.EndsBefore(listed.Current)) yield break;
                if (key is not null && listed.Current.AsSpan().SequenceEqual(key)) continue;
                key = listed.Current;
                ReadMeter.Spend();
                if (isUnchecked?.Invoke(key) == true)
                {
                    yield return (key, null);
                    continue;
                }

                var newest = lookup.FindLive(key);
                deleted = newest is null ? deleted + 1 : 0;
                if (newest?.Lease == lease) yield return (key, newest);
            }

            from = SkipDeleted(runs, key!, keys);
        }
    }

    /// <summary>
    /// Scans the range at an old revision, yielding null for each version that it skips. Unlike a scan of the newest revision, it visits
    /// every deleted key.
    /// </summary>
    public static IEnumerable<KeyVersion?> ScanAt(this LayerStack runs, KeyRange keys, long revision)
    {
        var from = keys.From;
        while (true)
        {
            using var versions = runs.Versions(from, revision).GetEnumerator();
            byte[]? key = null;

            // A key is decided once its version at the requested revision has been seen, so that its older versions can be skipped.
            var isDecided = false;
            for (var rows = 0; rows < MaxUselessRows; rows++)
            {
                if (!versions.MoveNext() || keys.EndsBefore(versions.Current.Key)) yield break;
                var version = versions.Current;
                if (!version.HasKey(key))
                {
                    key = version.Key;
                    isDecided = false;
                    rows = 0;
                }

                yield return !isDecided && version.IsLive && version.ModRevision <= revision ? version : null;
                isDecided |= version.ModRevision <= revision;
            }

            from = isDecided ? KeyRange.After(key) : key!;
        }
    }

    /// <summary>
    /// Seeks past a stretch of deleted keys. Returns a position after <paramref name="deleted"/> and at or before the next live key, or
    /// null if the range has no more live keys. The position is found by binary search, using the number of live keys below each candidate.
    /// </summary>
    private static byte[]? SkipDeleted(LayerStack runs, byte[] deleted, KeyRange keys)
    {
        var before = runs.CountBelow(deleted);
        if (before == CountBelow(runs, keys.To)) return null;

        // Find the longest prefix that the deleted key shares with the next live key, and then that key's next byte.
        var shared = FindLast(deleted.Length, length => CountBelow(runs, KeyRange.AfterPrefix(deleted.AsSpan(0, length))) > before);
        byte[] prefix = [.. deleted.AsSpan(0, shared), 0];
        prefix[shared] = (byte)FindLast(byte.MaxValue, next =>
        {
            prefix[shared] = (byte)next;
            return runs.CountBelow(prefix) <= before;
        });
        return prefix;
    }

    /// <summary>
    /// Returns the layers that can have live keys in the range. A range tombstone hides all layers below it, if it covers the whole range
    /// and applies to all keys (<c>Lease</c> is zero) rather than to those of one lease.
    /// </summary>
    private static ImmutableArray<ILayer> ListAboveRangeTombstone(LayerStack runs, KeyRange keys) =>
        [.. runs.All.TakeWhile(layer => layer is not RangeTombstone { Lease: 0 } rangeTombstone || rangeTombstone.FindGaps(keys).Any())];

    /// <summary>Returns the number of consecutive deleted keys after which a scan seeks.</summary>
    private static long GetMaxDeleted(LayerStack runs) => MaxUselessRows + (RowsPerCountedKey * runs.MaxCountedKeys);

    /// <summary>Returns the number of live keys below <paramref name="end"/>, or of all live keys if it is null.</summary>
    private static int CountBelow(LayerStack runs, byte[]? end) => end is null ? runs.NetKeys : runs.CountBelow(end);

    /// <summary>
    /// Binary-searches for the highest number up to <paramref name="high"/> that satisfies a condition. The condition must hold for zero,
    /// and stay false once it is false.
    /// </summary>
    private static int FindLast(int high, Func<int, bool> holds)
    {
        var low = 0;
        while (low < high)
        {
            var middle = (low + high + 1) >>> 1;
            if (holds(middle)) low = middle;
            else high = middle - 1;
        }

        return low;
    }
}
