using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;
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
    /// <summary>The number of event records that an index query reads concurrently.</summary>
    private const int MaxRecordReads = 32;

    private const int MaxPageBytes = 16 << 20;
    private const int FirstPageIds = 32;

    private static readonly TimeSpan s_minScanPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan s_maxScanPause = TimeSpan.FromMinutes(1);

    private readonly StoreReader _reader = new(store, waitsForQuorum: isLive);

    /// <summary>Restricts the results to these slices (hash partitions of the persistence IDs).</summary>
    public SliceRange Slices { get; init; } = SliceRange.All;

    /// <summary>
    /// Coalesces the reads of the <see cref="GetMetadataRange"/> range with those of other queries. Null if this query reads the range
    /// itself.
    /// </summary>
    public CoalescedRead? SharedMetadataRead { get; init; }

    /// <summary>
    /// Validates each response for the <see cref="GetMetadataRange"/> range, which includes the slices that are assigned to the cluster. It
    /// throws if the query must not continue.
    /// </summary>
    public Func<RangeResponse, CancellationToken, Task>? CheckSliceAssignment { get; init; }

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

    /// <summary>Which repairs an index query must not pass.</summary>
    public RepairCheck Repairs { get; init; }

    /// <summary>
    /// A sequence number that the persistence ID of <see cref="ByPersistenceIdAsync"/> is known to have reached, possibly in another
    /// cluster. A lower stored number means that the ID was erased.
    /// </summary>
    public long KnownHighest { get; set; }

    /// <summary>
    /// When the client last detected a rollback of the cluster, or null. The gateway's <c>Epoch</c> tracks the client's connection to the
    /// cluster, and is unrelated to the epochs of the index.
    /// </summary>
    private long? RolledBackAt => store.Gateway.Epoch?.RolledBackAt;

    /// <summary>Returns the key range of the journal's metadata: the eras, the last write and the cluster's slice assignment.</summary>
    public static KeyInterval GetMetadataRange(PersistenceKeys keys) => new(keys.Eras.Memory, keys.Map.Memory);

    public async IAsyncEnumerable<IEnumerable<FoundEvent>> ByPersistenceIdAsync(
        string persistenceId, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var (id, events) = (KeyName.Of(persistenceId), new EventReader(_reader, keys));

        // The state from earlier passes of the loop. A change reveals a restore (lastSeenOffset), an erasure (life) or a rollback
        // (knownRollback and knownHead).
        var lastSeenOffset = 0L;
        (long CreatedAt, long ImportedTo)? life = null;
        long? knownRollback = null;
        KeyValue? knownHead = null;
        while (from <= to)
        {
            var (head, revision) = await _reader.GetAsync(keys.Head(id), cancellationToken).AnyContext();

            // The head key holds the ID's highest sequence number. If a rollback was detected since the previous pass and that key has
            // changed, events that were already returned may be lost.
            if (knownRollback != RolledBackAt && knownHead?.Equals(head) == false) throw CreateRestoredError(persistenceId, from - 1);
            knownRollback = RolledBackAt;
            knownHead = head;
            var record = IdRecord.Decode(head);
            if (record.IsErasing) throw CreateErasedError(persistenceId, from - 1);
            var highest = record.Head;
            if (isLive && await ReadOffsetsAsync(cancellationToken).AnyContext() is var (issued, _))
            {
                // After a restore, new events can reuse sequence numbers that this query has already returned.
                if (!issued.Contains(lastSeenOffset)) throw CreateRestoredError(persistenceId, from - 1);
                if (highest >= from && highest > 0) lastSeenOffset = issued.Last;
            }

            if (highest > 0) life ??= (record.CreatedAt, record.ImportedTo);

            // The ID was erased if its head key was created again, if a repair has replaced it, or if it ends before a known event.
            if ((life is { } known && known != (record.CreatedAt, record.ImportedTo)) || (highest > 0 && highest < KnownHighest))
                throw CreateErasedError(persistenceId, from - 1);
            await foreach (var page in events.ReadAsync(id, from, Math.Min(to, highest), cancellationToken).AnyContext())
                yield return page.Select(next => new FoundEvent(next.SequenceNr, persistenceId, next));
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
        var (index, checkedEra) = (GetIndex(tag), 0L);
        IndexCursor? cursor = null;

        // "offset" follows the last returned event, while "scannedOffset" follows the index, including entries that were filtered out.
        var scannedOffset = offset;
        var start = offset;

        // The offset of the first repair that the query must not pass, or zero.
        var repair = 0L;
        long? knownRollback = null;

        // The repairs up to this offset cannot repeat an event that the reader has seen.
        long? harmlessTo = Repairs == RepairCheck.AfterOffset ? start : null;
        while (true)
        {
            var woken = Wake?.Token ?? default;
            var (issued, revision, repairs) = await ReadOffsetsAndRepairsAsync(cancellationToken).AnyContext();
            ThrowIfNotIssued(issued, offset);
            harmlessTo ??= issued.Last;
            repair = repairs.Find(next => next.Offset > harmlessTo && next.MayHaveTag(tag) && Slices.Contains(next.Slice)).Offset;
            if (knownRollback != RolledBackAt)
            {
                knownRollback = RolledBackAt;
                cursor = null;
                if (offset != start && !await HasEventAsync(offset, cancellationToken).AnyContext()) throw CreateRolledBackError(offset);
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
                    if (!issued.Contains(last)) ThrowIfNotIssued((await ReadOffsetsAsync(cancellationToken).AnyContext()).Issued, offset);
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
            if (repair != 0 && scannedOffset >= repair) throw CreateRepairedError(offset, resumeOffset: offset == start ? repair : 0);
        }

        // Adds the retained deleted events up to the offset "last", drops unwanted events, and advances the query's offset.
        async ValueTask<List<FoundEvent>> CompletePageAsync(List<FoundEvent> events, long last)
        {
            // A rollback happened during the read, so the events may be from before or after it. Check the offset and read them again.
            if (knownRollback != RolledBackAt) return [];
            if (ReadRetainedEvents is { } read && last > scannedOffset && await read(scannedOffset, last, cancellationToken)
                .AnyContext() is { Count: > 0 } retained)
                events = [.. retained.UnionBy(events, found => found.Offset).OrderBy(found => found.Offset)];
            events.RemoveAll(found => found.Offset <= offset || !HasTag(found, tag) || (repair != 0 && found.Offset > repair));
            scannedOffset = Math.Max(scannedOffset, last);
            if (events.Count > 0) offset = events[^1].Offset;
            return events;
        }
    }

    /// <summary>Verifies that a query can resume from an offset.</summary>
    /// <exception cref="UnknownOffsetException">This cluster has not issued the offset, or has lost it.</exception>
    public async Task RequireIssuedAsync(long offset, CancellationToken cancellationToken) =>
        ThrowIfNotIssued((await ReadOffsetsAsync(cancellationToken).AnyContext()).Issued, offset);

    /// <summary>Whether the event at an offset is still stored.</summary>
    public async Task<bool> HasEventAsync(long offset, CancellationToken cancellationToken)
    {
        var (_, revision) = await ReadMetadataAsync(cancellationToken).AnyContext();
        var cursor = new IndexCursor(_reader, keys.AllIndex, Epoch.GetNumber(offset));
        while (await cursor.ReadAsync(revision, cancellationToken).AnyContext() is { Count: > 0 } entries)
        {
            if (entries[^1].LastOffset < offset) continue;
            var events = await ReadAsync(entries.First(entry => entry.LastOffset >= offset), cancellationToken).AnyContext();
            return events.Any(found => found.Offset == offset);
        }

        return false;
    }

    /// <summary>
    /// Returns the offset after which only the last <paramref name="count"/> events follow. Their index entries are held in memory.
    /// </summary>
    public async Task<long> FindFromEndAsync(string? tag, int count, CancellationToken cancellationToken)
    {
        // Searching count + 1 index entries normally finds the event before the wanted ones. If deletes have left entries without events,
        // double the number until it suffices.
        long? offset = null;
        for (var entries = count + 1L; offset is null; entries *= 2)
            offset = await FindFromEndAsync(tag, count + 1L, entries, cancellationToken).AnyContext();
        return offset.Value;
    }

    /// <summary>Returns the persistence IDs whose first event was written in this cluster.</summary>
    public async IAsyncEnumerable<IEnumerable<string>> PersistenceIdsAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var range = PersistenceKeys.WithPrefix(keys.Ids);
        var returnedRevision = 0L;
        while (true)
        {
            var startedAt = Scheduler.Time.GetTimestamp();
            var (_, revision) = await ReadMetadataAsync(cancellationToken).AnyContext();
            await foreach (var page in _reader.ReadPagesAsync(range, FirstPageIds, cancellationToken).AnyContext())
            {
                yield return ToIds(page.Where(entry => entry.CreateRevision > returnedRevision && entry.CreateRevision <= revision));
            }

            if (!isLive) yield break;
            var scanTime = Scheduler.Time.GetElapsedTime(startedAt);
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

    private static UnknownOffsetException CreateRestoredError(string persistenceId, long sequenceNr) => new(
        $"The journal was restored, so '{persistenceId}' may now have other events up to number {sequenceNr}. Read it from the start.",
        sequenceNr, 0);

    private static UnknownOffsetException CreateErasedError(string persistenceId, long sequenceNr) => new(
        $"'{persistenceId}' was erased, so it may now have other events up to number {sequenceNr}. Read it from the start.", sequenceNr, 0);

    private static UnknownOffsetException CreateRepairedError(long offset, long resumeOffset) => new(
        $"A persistence ID was erased for a repair after the offset {offset}, so the query would return its events a second time. "
        + (resumeOffset == 0
            ? "Start again from the offset that you have stored."
            : $"Rebuild the read model, or remove that ID's data from it and continue from offset {resumeOffset}."),
        offset, resumeOffset)
    {
        IsRepair = true,
    };

    private static bool HasTag(FoundEvent found, string? tag) =>
        tag is null || found.IsNotice || found.Event.Tags.Contains(tag) || found.Event.Corruption is not null;

    /// <summary>
    /// Returns the listed IDs that are in the query's slices, without those that began in another cluster and moved here.
    /// </summary>
    private List<string> ToIds(IEnumerable<KeyValue> listed) =>
    [
        .. listed.Where(entry => Head.DecodeEarlier(entry) == 0 && Slices.Contains(new KeyName(entry.Key.Memory[keys.Ids.Length..])))
            .Select(entry => new PackedReader(entry).Text()),
    ];

    private ByteString GetIndex(string? tag) => tag is null ? keys.AllIndex : keys.TagIndex(tag);

    /// <summary>
    /// Searches the last <paramref name="window"/> index entries for the nth event from the end. Returns its offset, zero if the journal
    /// has fewer events, or null if the window is too small.
    /// </summary>
    private async Task<long?> FindFromEndAsync(string? tag, long nth, long window, CancellationToken cancellationToken)
    {
        var (index, epoch) = (GetIndex(tag), 0);

        // Binary search for the last epoch from which the index still has enough entries.
        for (var step = 1 << 30; step > 0; step >>= 1)
        {
            var later = PersistenceKeys.WithPrefix(index) with { Start = PersistenceKeys.IndexEpoch(index, epoch + step).Memory };
            if (await _reader.CountAsync(later, cancellationToken).AnyContext() >= window) epoch += step;
        }

        var (_, revision) = await ReadOffsetsAsync(cancellationToken).AnyContext();
        var (cursor, last) = (new IndexCursor(_reader, index, epoch), new Queue<IndexEntry>());
        while (await cursor.ReadAsync(revision, cancellationToken).AnyContext() is { Count: > 0 } entries)
        {
            entries.ForEach(last.Enqueue);
            while (last.Count > window) last.Dequeue();
        }

        foreach (var group in last.Reverse().Chunk(MaxRecordReads))
        {
            var records = await Task.WhenAll(group.Select(entry => ReadAsync(entry, cancellationToken))).AnyContext();
            foreach (var found in records.SelectMany(Enumerable.Reverse).Where(found => HasTag(found, tag)))
                if (--nth == 0)
                    return found.Offset;
        }

        return epoch == 0 && last.Count < window ? 0 : null;
    }

    /// <summary>Reads the journal's metadata (see <see cref="GetMetadataRange"/>) at a single revision.</summary>
    private async Task<(RangeResponse Found, long Revision)> ReadMetadataAsync(CancellationToken cancellationToken)
    {
        var reader = SharedMetadataRead is { } shared ? new(store, isLive) { Send = (_, token) => shared.ReadAsync(token) } : _reader;
        var (found, revision) = await reader.RangeAsync(StoreReader.Request(GetMetadataRange(keys), 0), cancellationToken).AnyContext();
        if (CheckSliceAssignment is { } check) await check(found, cancellationToken).AnyContext();
        return (found, revision);
    }

    /// <summary>
    /// Reads which offsets the cluster has issued. An offset is derived from its write's revision and epoch (a numbered section of the
    /// index).
    /// </summary>
    public async Task<(IssuedOffsets Issued, long Revision)> ReadOffsetsAsync(CancellationToken cancellationToken)
    {
        var (issued, revision, _) = await ReadOffsetsAndRepairsAsync(cancellationToken).AnyContext();
        return (issued, revision);
    }

    private async Task<(IssuedOffsets Issued, long Revision, List<Repair> Repairs)> ReadOffsetsAndRepairsAsync(
        CancellationToken cancellationToken)
    {
        var (found, revision) = await ReadMetadataAsync(cancellationToken).AnyContext();
        var eras = found.Kvs.FirstOrDefault(entry => entry.Key == keys.Eras) ?? new();
        var last = found.Kvs.FirstOrDefault(entry => entry.Key == keys.LastWrite) ?? new();

        // The append command stores its last offset in the last-write key. If a plain transaction stored the last events, it has left that
        // key empty, and the last offset must be computed from the current epoch, which has its own key.
        var epoch = last.Value == PackedWriter.Empty
            ? Epoch.Read((await _reader.RangeAsync(new() { Key = keys.Epoch }, cancellationToken).AnyContext()).Response)
            : Epoch.First;

        // An append has started a new epoch between the two reads. Combining it with the older last write would yield offsets that were
        // never issued, so read both again.
        if (epoch.Start > revision) return await ReadOffsetsAndRepairsAsync(cancellationToken).AnyContext();
        var repairs = Repairs == RepairCheck.None ? null : found.Kvs.FirstOrDefault(entry => entry.Key == keys.Repairs);
        var issued = IssuedOffsets.Decode(keys, eras.Value.Span, last.Value.Span, last.ModRevision, epoch);
        return (issued, revision, Repair.DecodeAll(keys, repairs is null ? default : repairs.Value.Span));
    }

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

    private void ThrowIfNotIssued(IssuedOffsets issued, long offset)
    {
        if (issued.Contains(offset)) return;
        var end = issued.FindEndOfEra(offset);
        var advice = end > 0
            ? "If the cluster was restored or recovered, the reader has seen events that are lost. "
                + $"Rebuild the read model from the start, or continue from offset {end} to get the events since then."
            : "It belongs to another journal, or to events that a restore has lost. Start again without an offset.";
        throw new UnknownOffsetException($"The journal '{keys.Prefix}' has not issued the offset {offset}. {advice}", offset, end)
        {
            PrecedesAllEvents = issued.Eras.All(era => era.Last == 0 || era.First > offset),
        };
    }

    /// <summary>
    /// Creates the error for an event that a rollback has lost. The reader can resume from the same offset, because offsets are derived
    /// from the leader's clock, so events written after the rollback have higher offsets than the lost ones.
    /// </summary>
    private UnknownOffsetException CreateRolledBackError(long offset) => new(
        $"The journal '{keys.Prefix}' was rolled back, and no longer has the event at offset {offset}. "
        + "Rebuild the read model from the start, or continue from that offset to get the events since the rollback.", offset, offset);

    private bool IsWanted(IndexEntry entry) => Slices.Contains(entry.Id) && EntryFilter?.Invoke(entry) != false;

    private async Task<(List<FoundEvent> Events, long Last)> ReadPageAsync(Queue<IndexEntry> unread, CancellationToken cancellationToken)
    {
        List<FoundEvent> events = [];
        var last = 0L;
        while (unread.Count > 0 && events.Count < PageEvents && events.Sum(found => (long)found.Event.Payload.Bytes.Length) < MaxPageBytes)
        {
            var group = Enumerable.Range(0, Math.Min(unread.Count, MaxRecordReads)).Select(_ => unread.Dequeue()).ToList();
            var records = await Task.WhenAll(group.Select(entry => ReadAsync(entry, cancellationToken))).AnyContext();
            events.AddRange(records.SelectMany(record => record));
            last = group[^1].LastOffset;
        }

        return (events, last);
    }

    /// <summary>Returns no events if the record belongs to other slices, or was deleted after the index was read.</summary>
    private async Task<IEnumerable<FoundEvent>> ReadAsync(IndexEntry entry, CancellationToken cancellationToken)
    {
        if (!Slices.Contains(entry.Id)) return [];
        var (stored, _) = await _reader.GetAsync(keys.Record(entry.Id, entry.LastSequenceNr), cancellationToken).AnyContext();
        return stored is null ? [] : await new EventReader(_reader, keys).DecodeAsync(entry, stored, cancellationToken).AnyContext();
    }
}
