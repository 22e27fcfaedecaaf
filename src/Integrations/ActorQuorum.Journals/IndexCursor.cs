using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Journals;

/// <summary>Pages through a journal index (of all events, or of one tag) in offset order, for queries that are catching up.</summary>
/// <remarks>
/// Index keys are grouped into epochs, which are numbered sections of limited size. Within an epoch, the key order is not the commit order,
/// so the cursor has the store sort one epoch at a time by create revision. Offsets are thus ordered by epoch, then by revision, then by
/// position within the transaction. A page never ends in the middle of a transaction.
/// </remarks>
/// <param name="reader">The reader of the cluster's store.</param>
/// <param name="index">The key prefix of the index.</param>
/// <param name="epoch">The first epoch to read.</param>
internal sealed class IndexCursor(StoreReader reader, ByteString index, int epoch)
{
    /// <summary>
    /// Exceeds the number of entries that one transaction can add to an index, so a full page contains at least one complete transaction.
    /// </summary>
    private const int PageEntries = 2048;

    private int _epoch = epoch;

    /// <summary>All entries up to this revision have been returned.</summary>
    private long _revision;

    private ByteString EpochPrefix => PersistenceKeys.IndexEpoch(index, _epoch);

    /// <summary>
    /// Returns the next entries up to <paramref name="toRevision"/>, which the store must already have reached. Returns an empty list at
    /// the end.
    /// </summary>
    public async Task<List<IndexEntry>> ReadAsync(long toRevision, CancellationToken cancellationToken)
    {
        while (_revision < toRevision)
        {
            var entries = await ReadInEpochAsync(toRevision, cancellationToken).AnyContext();
            if (entries.Count > 0) return entries;

            // The current epoch has no more entries. A rare tag has few entries per epoch, so read many later epochs at once.
            var later = PersistenceKeys.WithPrefix(index) with { Start = PersistenceKeys.WithPrefix(EpochPrefix).RangeEnd };
            var (page, _) = await reader.RangeAsync(later.ToRequest(PageEntries), cancellationToken).AnyContext();
            entries = Sort(page.Kvs);
            if (page.More)
            {
                var truncatedEpoch = Epoch.GetNumber(entries[^1].LastOffset);
                if (Epoch.GetNumber(entries[0].LastOffset) == truncatedEpoch)
                {
                    // The whole page belongs to one later epoch, and is not sorted by revision, so that epoch must be read by itself. If it
                    // began after toRevision, stay in the current epoch, which may have further entries for the next call.
                    var first = await ReadFirstRevisionAsync(truncatedEpoch, cancellationToken).AnyContext();
                    if (first > toRevision) break;
                    if (first is not null) _epoch = truncatedEpoch;
                    continue;
                }

                // The page ends in the middle of its last epoch, so return only the complete epochs.
                entries.RemoveAll(entry => Epoch.GetNumber(entry.LastOffset) == truncatedEpoch);
            }

            entries.RemoveAll(entry => entry.Revision > toRevision);
            return Advance(entries);
        }

        return [];
    }

    private static RangeRequest ByRevision(ByteString prefix, int limit)
    {
        var request = PersistenceKeys.WithPrefix(prefix).ToRequest(limit);
        request.SortTarget = RangeRequest.Types.SortTarget.Create;
        request.SortOrder = RangeRequest.Types.SortOrder.Ascend;
        return request;
    }

    private async Task<long?> ReadFirstRevisionAsync(int number, CancellationToken cancellationToken)
    {
        var request = ByRevision(PersistenceKeys.IndexEpoch(index, number), 1);
        var (page, _) = await reader.RangeAsync(request, cancellationToken).AnyContext();
        return page.Kvs is [var first] ? first.CreateRevision : null;
    }

    private async Task<List<IndexEntry>> ReadInEpochAsync(long toRevision, CancellationToken cancellationToken)
    {
        var request = ByRevision(EpochPrefix, PageEntries);
        request.MinCreateRevision = _revision + 1;
        request.MaxCreateRevision = toRevision;
        var (page, _) = await reader.RangeAsync(request, cancellationToken).AnyContext();
        var entries = Sort(page.Kvs);

        // The limit may have split the last transaction.
        if (page.More) entries.RemoveAll(entry => entry.Revision == page.Kvs[^1].CreateRevision);
        return Advance(entries);
    }

    private List<IndexEntry> Advance(List<IndexEntry> entries)
    {
        if (entries is not [.., var last]) return entries;
        _epoch = Epoch.GetNumber(last.LastOffset);
        _revision = last.Revision;
        return entries;
    }

    private List<IndexEntry> Sort(IEnumerable<KeyValue> entries) =>
        [.. entries.SelectMany(entry => SharedIndexEntry.Read(index, entry)).OrderBy(entry => entry.LastOffset)];
}
