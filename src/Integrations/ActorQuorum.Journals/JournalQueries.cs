using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Journals;

/// <summary>
/// Implements the Akka.Persistence queries (events by persistence ID, by tag, all events, and persistence IDs) for one cluster, as
/// sequences of pages. A current query ends with the events that were stored when it began, while a live query waits for new ones.
/// </summary>
/// <remarks>
/// <para>An index query reads the index of all events or of one tag, in which each entry points to a stored record of events. Live queries
/// always read the latest revision, and use a watch only as a signal to read again, so MVCC compaction cannot make them miss events.</para>
/// <para>A cluster can lose events in two ways. A restore from a backup or from copied files starts a new era (a separate range of
/// offsets), so each pass of an index query first reads which offsets the cluster has issued, and fails with
/// <see cref="UnknownOffsetException"/> if its own offset is lost. A rollback of whole disks starts no era, so when the client detects one,
/// the query checks that its last event still exists.</para>
/// </remarks>
internal sealed class JournalQueries(QuorumStore store, PersistenceKeys keys, bool isLive)
{
    private const int MaxPageBytes = 16 << 20;
    private const int FirstPageIds = 32;

    private static readonly TimeSpan s_minScanPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan s_maxScanPause = TimeSpan.FromMinutes(1);

    private readonly StoreReader _reader = new(store, waitsForQuorum: isLive);

    /// <summary>Restricts the results to these slices (hash partitions of the persistence IDs).</summary>
    public SliceRange Slices { get; init; } = SliceRange.All;

    /// <summary>Whether an index query returns an empty page each time it has caught up with the stored events.</summary>
    public bool ReportsCatchingUp { get; init; }

    /// <summary>Called when a live query by tag has caught up and then sees a change, before it reads the new events.</summary>
    public Action? ChangeSeen { get; init; }

    /// <summary>An index query combines already stored events into one page until the page has this many events or 16 MiB.</summary>
    public int PageEvents { get; init; } = 1;

    /// <summary>Selects the index entries whose records a query reads. Null selects all.</summary>
    public Func<IndexEntry, bool>? EntryFilter { get; init; }

    /// <summary>
    /// Returns the deleted events that the cluster retains for a projection, within a range of offsets (exclusive start, inclusive end).
    /// The query calls it for each range that it has read from the index, and merges those events into its results.
    /// </summary>
    public Func<long, long, CancellationToken, Task<List<FoundEvent>>>? ReadRetainedEvents { get; init; }

    /// <summary>Ends the wait of a live index query, because something other than its index has changed.</summary>
    public WakeSignal? Wake { get; init; }

    /// <summary>
    /// A sequence number that the persistence ID of <see cref="ByPersistenceIdAsync"/> is known to have reached, possibly in another
    /// cluster. A lower stored number means that the ID was erased.
    /// </summary>
    public long KnownHighest { get; set; }

    public JournalMetadata Metadata { get; } = new(store, keys, waitsForQuorum: isLive);

    public IndexLookup Lookup => field ??= new(_reader, keys, Metadata, Slices);

    /// <summary>
    /// When the client last detected a rollback of the cluster, or null. The gateway's <c>Epoch</c> tracks the client's connection to the
    /// cluster, and is unrelated to the epochs of the index.
    /// </summary>
    private long? RolledBackAt => store.Gateway.Epoch?.RolledBackAt;

    public async IAsyncEnumerable<IEnumerable<FoundEvent>> ByPersistenceIdAsync(
        string persistenceId, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var id = KeyName.Of(persistenceId);
        var events = new EventReader(_reader, keys);

        // The state from earlier passes of the loop. A change reveals a restore (lastSeenOffset), an erasure (incarnation) or a rollback
        // (knownRollback and knownHead).
        var lastSeenOffset = 0L;
        (long CreatedAt, long ImportedTo)? incarnation = null;
        long? knownRollback = null;
        KeyValue? knownHead = null;
        while (from <= to)
        {
            var (head, revision) = await _reader.GetAsync(keys.Head(id), cancellationToken).AnyContext();

            // The head key holds the ID's highest sequence number. If a rollback was detected since the previous pass and that key has
            // changed, events that were already returned may be lost.
            if (knownRollback != RolledBackAt && knownHead?.Equals(head) == false) throw QueryErrors.Restored(persistenceId, from - 1);
            knownRollback = RolledBackAt;
            knownHead = head;
            var record = IdRecord.Decode(head);
            if (record.IsErasing) throw QueryErrors.Erased(persistenceId, from - 1);
            var highest = record.Head;
            if (isLive && await Metadata.ReadOffsetsAsync(cancellationToken).AnyContext() is var (issued, _))
            {
                // After a restore, new events can reuse sequence numbers that this query has already returned.
                if (!issued.Contains(lastSeenOffset)) throw QueryErrors.Restored(persistenceId, from - 1);
                if (highest >= from && highest > 0) lastSeenOffset = issued.Last;
            }

            if (highest > 0) incarnation ??= (record.CreatedAt, record.ImportedTo);

            // The ID was erased if its head key was created again, if a repair has replaced it, or if it ends before a known event.
            if ((incarnation is { } known && known != (record.CreatedAt, record.ImportedTo)) || (highest > 0 && highest < KnownHighest))
                throw QueryErrors.Erased(persistenceId, from - 1);
            await foreach (var page in events.ReadAsync(id, from, Math.Min(to, highest), cancellationToken).AnyContext())
                yield return page.Select(stored => new FoundEvent(stored.SequenceNr, persistenceId, stored));
            if (!isLive || highest >= to) yield break;
            from = Math.Max(from, highest + 1);
            if (knownRollback != RolledBackAt) continue;
            await _reader.WaitForChangeAsync(new(keys.Head(id).Memory, default), revision, cancellationToken).AnyContext();
        }
    }

    /// <summary>Returns the events after an offset that have a tag, or all of them if the tag is null.</summary>
    public async IAsyncEnumerable<IEnumerable<FoundEvent>> ByTagAsync(
        string? tag, long offset, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var index = Lookup.GetIndex(tag);
        var checkedEra = 0L;
        IndexCursor? cursor = null;

        // "offset" follows the last returned event, while "scannedOffset" follows the index, including entries that were filtered out.
        var scannedOffset = offset;
        var start = offset;

        // The offset of the first repair that the query must not pass, or zero.
        var repair = 0L;
        long? knownRollback = null;

        // The repairs up to this offset cannot repeat an event that the reader has seen.
        long? harmlessTo = Metadata.Repairs == RepairCheck.AfterOffset ? start : null;
        while (true)
        {
            var woken = Wake?.Token ?? default;
            var (issued, revision, repairs) = await Metadata.ReadOffsetsAndRepairsAsync(cancellationToken).AnyContext();
            if (!issued.Contains(offset)) throw QueryErrors.NotIssued(keys, issued, offset);
            harmlessTo ??= issued.Last;
            repair = repairs.Find(other => other.Offset > harmlessTo && other.MayHaveTag(tag) && Slices.Contains(other.Slice)).Offset;
            if (knownRollback != RolledBackAt)
            {
                knownRollback = RolledBackAt;
                cursor = null;
                if (offset != start && !await Lookup.HasEventAsync(offset, cancellationToken).AnyContext())
                    throw QueryErrors.RolledBack(keys, offset);
            }

            // A new era means a restored cluster, which can have different events at the revisions that the cursor has passed.
            var era = issued.Eras.LastOrDefault().First;
            if (cursor is null || era != checkedEra)
            {
                cursor = new(_reader, index, Epoch.GetNumber(offset));
                checkedEra = era;
                scannedOffset = offset;
            }

            while (await cursor.ReadAsync(revision, cancellationToken).AnyContext() is { Count: > 0 } entries)
            {
                Queue<IndexEntry> unread = new(entries.Where(entry => entry.LastOffset > offset && IsWanted(entry)));
                while (unread.Count > 0)
                {
                    var (events, last) = await ReadPageAsync(unread, cancellationToken).AnyContext();

                    // The cluster may have been replaced during these reads.
                    if (!issued.Contains(last)) await Metadata.RequireIssuedAsync(offset, cancellationToken).AnyContext();
                    if (await CompletePageAsync(events, last).AnyContext() is { Count: > 0 } page) yield return page;
                    ThrowIfAtRepair();
                }
            }

            if (await CompletePageAsync([], issued.Last).AnyContext() is { Count: > 0 } deleted) yield return deleted;
            ThrowIfAtRepair();
            if (knownRollback != RolledBackAt) continue;
            if (ReportsCatchingUp) yield return [];
            if (!isLive) yield break;
            await WaitForChangeAsync(index, revision, woken, cancellationToken).AnyContext();
        }

        void ThrowIfAtRepair()
        {
            if (repair != 0 && scannedOffset >= repair) throw QueryErrors.Repaired(offset, resumeOffset: offset == start ? repair : 0);
        }

        // Adds the retained deleted events up to the offset "last", drops unwanted events, and advances the query's offset.
        async ValueTask<List<FoundEvent>> CompletePageAsync(List<FoundEvent> events, long last)
        {
            // A rollback happened during the read, so the events may be from before or after it. Check the offset and read them again.
            if (knownRollback != RolledBackAt) return [];
            if (ReadRetainedEvents is { } read && last > scannedOffset && await read(scannedOffset, last, cancellationToken)
                .AnyContext() is { Count: > 0 } retained)
                events = [.. retained.UnionBy(events, found => found.Offset).OrderBy(found => found.Offset)];
            events.RemoveAll(found => found.Offset <= offset || !found.HasTag(tag) || (repair != 0 && found.Offset > repair));
            scannedOffset = Math.Max(scannedOffset, last);
            if (events.Count > 0) offset = events[^1].Offset;
            return events;
        }
    }

    /// <summary>Returns the persistence IDs whose first event was written in this cluster.</summary>
    public async IAsyncEnumerable<IEnumerable<string>> PersistenceIdsAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var range = PersistenceKeys.WithPrefix(keys.Ids);
        var returnedRevision = 0L;
        while (true)
        {
            var startedAt = MonotonicTimestamp.Now;
            var (_, revision) = await Metadata.ReadAsync(cancellationToken).AnyContext();
            await foreach (var page in _reader.ReadPagesAsync(range, FirstPageIds, cancellationToken).AnyContext())
            {
                yield return ToIds(page.Where(entry => entry.CreateRevision > returnedRevision && entry.CreateRevision <= revision));
            }

            if (!isLive) yield break;
            var scanTime = startedAt.Elapsed;
            returnedRevision = revision;
            await foreach (var changes in _reader.WatchAsync(range, revision, cancellationToken).AnyContext())
            {
                returnedRevision = changes.Revision;
                yield return ToIds(changes.Changes.Where(change => !change.IsDelete).Select(change => change.Entry!.ToMessage()));
            }

            // The watch has ended, so scan again. Pause first: if a scan takes longer than the history is retained, every watch fails
            // immediately, and the scans would run back to back.
            var pause = TimeSpan.FromTicks(Math.Clamp(scanTime.Ticks, s_minScanPause.Ticks, s_maxScanPause.Ticks));
            await Task.Delay(pause, Scheduler.Time, cancellationToken).AnyContext();
        }
    }

    /// <summary>
    /// Returns the listed IDs that are in the query's slices, without those that began in another cluster and moved here.
    /// </summary>
    private List<string> ToIds(IEnumerable<KeyValue> listed) =>
    [
        .. listed.Where(entry => Head.DecodeEarlier(entry) == 0 && Slices.Contains(keys.GetName(entry.Key)))
            .Select(entry => new PackedReader(entry).Text()),
    ];

    private async Task WaitForChangeAsync(ByteString index, long revision, CancellationToken woken, CancellationToken cancellationToken)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(woken, cancellationToken);
        try
        {
            await _reader.WaitForChangeAsync(PersistenceKeys.WithPrefix(index), revision, ended.Token).AnyContext();
            ChangeSeen?.Invoke();
        }
        catch (OperationCanceledException) when (woken.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private bool IsWanted(IndexEntry entry) => Slices.Contains(entry.Id) && EntryFilter?.Invoke(entry) != false;

    private async Task<(List<FoundEvent> Events, long Last)> ReadPageAsync(Queue<IndexEntry> unread, CancellationToken cancellationToken)
    {
        List<FoundEvent> events = [];
        var last = 0L;
        while (unread.Count > 0 && events.Count < PageEvents && events.Sum(found => (long)found.Event.Payload.Bytes.Length) < MaxPageBytes)
        {
            var group = Enumerable.Range(0, Math.Min(unread.Count, IndexLookup.MaxRecordReads)).Select(_ => unread.Dequeue()).ToList();
            var records = await Task.WhenAll(group.Select(entry => Lookup.ReadAsync(entry, cancellationToken))).AnyContext();
            events.AddRange(records.SelectMany(record => record));
            last = group[^1].LastOffset;
        }

        return (events, last);
    }
}
