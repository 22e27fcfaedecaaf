using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using Google.Protobuf;

namespace ActorQuorum.Journals;

/// <summary>Reads an index in the order of its offsets: by epoch, then by revision, then by position.</summary>
/// <param name="reader">The reader.</param>
/// <param name="index">The prefix of the index.</param>
/// <param name="epoch">The first epoch to read.</param>
internal sealed class IndexCursor(StoreReader reader, ByteString index, int epoch)
{
    /// <summary>More than one transaction can add to an index, so a full page contains at least one complete transaction.</summary>
    private const int PageEntries = 2048;

    private int _epoch = epoch;

    /// <summary>All entries up to this revision have been returned.</summary>
    private long _revision;

    private ByteString EpochPrefix => PersistenceKeys.IndexEpoch(index, _epoch);

    /// <summary>Returns the next entries up to a revision that the store has reached. Returns none if there are no more.</summary>
    public async Task<List<IndexEntry>> ReadAsync(long toRevision, CancellationToken cancellationToken)
    {
        while (_revision < toRevision)
        {
            var entries = await ReadInEpochAsync(toRevision, cancellationToken).AnyContext();
            if (entries.Count > 0) return entries;

            // A rare tag has few entries in each epoch, so read many epochs at once.
            var later = PersistenceKeys.WithPrefix(index) with { Start = PersistenceKeys.WithPrefix(EpochPrefix).RangeEnd };
            var (page, _) = await reader.RangeAsync(StoreReader.Request(later, PageEntries), cancellationToken).AnyContext();
            entries = Sort(page.Kvs);
            if (page.More)
            {
                var incomplete = Epoch.GetNumber(entries[^1].LastOffset);
                if (Epoch.GetNumber(entries[0].LastOffset) == incomplete)
                {
                    // The current epoch may have entries after toRevision. Stay in it unless this later epoch began before.
                    var first = await ReadFirstRevisionAsync(incomplete, cancellationToken).AnyContext();
                    if (first > toRevision) break;
                    if (first is not null) _epoch = incomplete;
                    continue;
                }

                entries.RemoveAll(entry => Epoch.GetNumber(entry.LastOffset) == incomplete);
            }

            entries.RemoveAll(entry => entry.Revision > toRevision);
            if (entries.Count > 0) return Advance(entries);
            break;
        }

        return [];
    }

    private static RangeRequest ByRevision(ByteString prefix, int limit)
    {
        var request = StoreReader.Request(PersistenceKeys.WithPrefix(prefix), limit);
        (request.SortTarget, request.SortOrder) = (RangeRequest.Types.SortTarget.Create, RangeRequest.Types.SortOrder.Ascend);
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
        (request.MinCreateRevision, request.MaxCreateRevision) = (_revision + 1, toRevision);
        var (page, _) = await reader.RangeAsync(request, cancellationToken).AnyContext();
        var entries = Sort(page.Kvs);

        // The limit may have split the last transaction.
        if (page.More) entries.RemoveAll(entry => entry.Revision == page.Kvs[^1].CreateRevision);
        return entries.Count > 0 ? Advance(entries) : entries;
    }

    private List<IndexEntry> Advance(List<IndexEntry> entries)
    {
        (_epoch, _revision) = (Epoch.GetNumber(entries[^1].LastOffset), entries[^1].Revision);
        return entries;
    }

    private List<IndexEntry> Sort(IEnumerable<KeyValue> entries) =>
        [.. entries.SelectMany(entry => SharedEntry.Read(index, entry)).OrderBy(entry => entry.LastOffset)];
}
