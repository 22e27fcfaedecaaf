using ActorQuorum.Commands;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Stores;

/// <summary>
/// Implements <c>QuorumStore.RangeAsync</c> without a limit. It collects the pages of a <see cref="PagedRead"/> up to a size limit, and
/// starts again when their revision is no longer available, so that the result is never partial.
/// </summary>
internal static class WholeRangeRead
{
    private const int MaxBytes = 256 << 20;
    private const int MaxAttempts = 3;

    /// <summary>The approximate memory that an entry needs in addition to its key and value.</summary>
    private const int EntryOverheadBytes = 128;

    public static async Task<StorePage> ReadAsync(
        QuorumStore store, KeyInterval keys, Consistency consistency, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await CollectAsync(store, keys, consistency, cancellationToken).AnyContext();
            }
            catch (CompactedException error)
            {
                if (attempt < MaxAttempts) continue;
                throw new QuorumException(
                    QuorumError.TimedOut,
                    $"the range's revision was compacted before its last key was read, {MaxAttempts} times in a row. "
                    + "Retry, or read a smaller range",
                    error);
            }
        }
    }

    private static async Task<StorePage> CollectAsync(
        QuorumStore store, KeyInterval keys, Consistency consistency, CancellationToken cancellationToken)
    {
        List<StoreEntry> entries = [];
        StorePage? first = null;
        var dataBytes = 0L;

        // The first page is a full one, so that most ranges need only one request.
        await foreach (var page in PagedRead.ReadAsync(store, keys, PagedRead.MaxPageKeys, consistency, cancellationToken).AnyContext())
        {
            first ??= page;
            dataBytes += page.Entries.Sum(entry => (long)entry.Key.Length + entry.Value.Length);
            if (dataBytes + (first.Count * EntryOverheadBytes) > MaxBytes)
            {
                throw new QuorumException(
                    QuorumError.TooLarge,
                    $"the range's {first.Count} keys exceed the {MaxBytes >> 20} MiB that RangeAsync returns. "
                    + "Read them with ReadAllAsync, count them with CountAsync, or pass a limit");
            }

            entries.AddRange(page.Entries);
        }

        return first! with { Entries = entries };
    }
}
