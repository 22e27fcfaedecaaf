using System.Runtime.InteropServices;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// Builds a range tombstone (<see cref="RangeTombstone"/>) for a large delete in the <see cref="KeyIndex"/>. It reads the deleted keys
/// once, updates the index's sizes and counts, and divides the range into spans with known key counts, so that later range counts need not
/// visit the keys.
/// </summary>
/// <param name="revision">The revision of the delete.</param>
/// <param name="sizes">The sizes of the index before the delete.</param>
/// <param name="blockBytes">The block size of an SSTable.</param>
internal sealed class RangeTombstoneBuilder(long revision, KeySizes sizes, int blockBytes)
{
    /// <summary>Every snapshot lists the spans, so their number and the length of their boundary keys are limited.</summary>
    private const int MaxSpans = 1024;

    private const int ShortBoundBytes = SSTableMetadata.MaxBoundBytes;

    /// <summary>
    /// The block size divided by this number is the minimum number of keys in a span, except for the last span of a range.
    /// </summary>
    private const int BlockBytesPerSpanKey = 8;

    /// <summary>
    /// The command's earlier changes lower the size threshold for a range tombstone, but never below this size, where individual tombstones
    /// are always cheaper.
    /// </summary>
    private const int MinRemovalBytes = 4 << 10;

    public List<DeletedSpan> Spans { get; } = [];

    /// <summary>The sizes of the index after the delete.</summary>
    public KeySizes Sizes { get; private set; } = sizes;

    public int Count { get; private set; }

    /// <summary>The number of deleted keys of each lease.</summary>
    public Dictionary<long, int> KeysByLease { get; } = [];

    public bool HasJournalKeys { get; private set; }

    /// <summary>Whether a delete is large enough for a range tombstone.</summary>
    /// <param name="keys">The keys that it deletes.</param>
    /// <param name="count">The number of keys. If it is high enough, the keys are not read.</param>
    /// <param name="addedBytes">
    /// The size of the command's earlier changes, which count too, so that many small deletes cannot fill the memory.
    /// </param>
    /// <param name="options">Provides the threshold.</param>
    public static bool IsLargeEnough(IEnumerable<KeyVersion> keys, int count, long addedBytes, ValueStoreOptions options)
    {
        // A range tombstone is used if individual tombstones would take at least this many bytes. The first check below assumes empty keys,
        // so that it need not read any.
        var bytesToThreshold = Math.Max(
            Math.Min(options.RangeTombstoneThresholdBytes, MinRemovalBytes), options.RangeTombstoneThresholdBytes - addedBytes);
        if (count * KeySizes.MeasureTombstone([]) >= bytesToThreshold) return true;
        foreach (var key in keys)
        {
            bytesToThreshold -= KeySizes.MeasureTombstone(key.Key);
            if (bytesToThreshold <= 0) return true;
        }

        return false;
    }

    /// <summary>Adds the spans for one range.</summary>
    /// <param name="range">A range above those that were added before.</param>
    /// <param name="keys">Its deleted keys, in order.</param>
    /// <param name="expectedKeys">The number of keys in all ranges.</param>
    /// <param name="isLease">
    /// Whether only the keys of a lease are deleted, so that the range contains other keys too. The spans are then narrowed to the deleted
    /// keys.
    /// </param>
    public void Add(KeyRange range, IEnumerable<KeyVersion> keys, int expectedKeys, bool isLease)
    {
        var minKeysPerSpan = Math.Max(blockBytes / BlockBytesPerSpanKey, expectedKeys / MaxSpans);
        var span = new DeletedSpan(range);
        byte[] previous = [];
        foreach (var deleted in keys)
        {
            if (isLease && span.Count == 0) span = new(range with { From = SSTableMetadata.ToBound(deleted.Key) });

            // Start a new span once this one has enough keys. The boundary between two spans is as long as the common prefix of the keys on
            // either side, so a longer prefix requires proportionally more keys. That keeps the size of the span list independent of the
            // key length.
            if (span.Count >= minKeysPerSpan && span.Count / minKeysPerSpan > deleted.Key.AsSpan()
                .CommonPrefixLength(previous) / ShortBoundBytes)
            {
                var bound = KeyRange.Separate(previous, deleted.Key).ToArray();
                Spans.Add(span with { Keys = span.Keys with { To = bound } });
                span = new(range with { From = bound });
            }

            var tombstone = RangeTombstone.ToTombstone(deleted, revision);
            span = span.With(tombstone, Sizes);
            Sizes = Sizes.With(tombstone, deleted);
            Count++;
            HasJournalKeys |= CompactionWatermark.IsJournal(deleted.Key);
            if (deleted.Lease != 0) CollectionsMarshal.GetValueRefOrAddDefault(KeysByLease, deleted.Lease, out _)++;
            previous = deleted.Key;
        }

        if (span.Count == 0) return;
        var end = previous.Length > SSTableMetadata.MaxBoundBytes
            ? KeyRange.AfterPrefix(SSTableMetadata.ToBound(previous))
            : KeyRange.After(previous);
        Spans.Add(isLease ? span with { Keys = span.Keys with { To = end } } : span);
    }
}
