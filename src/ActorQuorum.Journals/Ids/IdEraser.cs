using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Ids;

/// <summary>
/// Removes a persistence id from all clusters. Its record says first that an erasure is under way, and goes last. So after an interruption,
/// the id neither recovers nor writes until the erasure has run again.
/// </summary>
internal sealed class IdEraser(JournalRouter router, string persistenceId)
{
    private static readonly TimeSpan s_pollPause = TimeSpan.FromMilliseconds(500);

    private readonly KeyName _id = KeyName.Of(persistenceId);
    private readonly PersistenceKeys _keys = router.Keys;
    private readonly ErasureBarrier _projections = new(router, persistenceId);
    private long _events;
    private long _snapshots;

    /// <summary>The snapshot store, if it has its own key prefix.</summary>
    public JournalRouter? Snapshots { get; init; }

    /// <summary>Deletes the snapshots in another kind of store, while the id cannot recover.</summary>
    public Func<Task>? EraseElsewhereAsync { get; init; }

    /// <summary>Gets a cluster's name and the members that it waits for, whenever those change.</summary>
    public Action<string, IReadOnlyList<string>>? OnWaiting { get; init; }

    /// <param name="waitsForFiles">Whether to wait until no member has the bytes in its files.</param>
    /// <param name="cancellationToken">Stops the work.</param>
    public async Task<ErasedId> EraseAsync(bool waitsForFiles, CancellationToken cancellationToken)
    {
        var parts = await router.RunAsync(view => EraseBothAsync(view, waitsForFiles, cancellationToken), cancellationToken).AnyContext();
        var erasedAt = Scheduler.Time.GetUtcNow();
        if (waitsForFiles) await Task.WhenAll(parts.Select(part => PurgeAsync(part, cancellationToken))).AnyContext();
        return new()
        {
            Events = _events, Snapshots = _snapshots, Clusters = [.. parts.Select(part => part.Name).Distinct()], ErasedAt = erasedAt,
            HasLeftFiles = waitsForFiles, OvertakenProjections = [.. _projections.Overtaken],
        };
    }

    private static QuorumException IsRunning(string change) =>
        new(QuorumError.Refused, $"the ID has {change} during the erasure. Stop its actor and any other erasure, and erase it again");

    /// <summary>A damaged value must not keep the rest from being erased. Its chunks cannot be found any more.</summary>
    private static Guid? FindUpload(KeyValue stored, bool isMarker)
    {
        try
        {
            return isMarker ? new PackedReader(stored).Id() : SnapshotManifest.Decode(stored).Upload;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>If the map changes, both are repeated, because the id may have begun again and saved a snapshot.</summary>
    private async Task<List<JournalPart>> EraseBothAsync(JournalView view, bool searchesIndexes, CancellationToken cancellationToken)
    {
        // Mark only once. A second mark could hit a new life, whose snapshots would then stay.
        var marked = await BeginAsync(view, cancellationToken).AnyContext();
        if (Snapshots is not { } store) return await EraseAsync(view, marked, searchesIndexes, cancellationToken).AnyContext();
        var eraser = new IdEraser(store, persistenceId);
        var parts = await store.RunAsync(own => eraser.EraseBothAsync(own, searchesIndexes: false, cancellationToken), cancellationToken)
            .AnyContext();
        _snapshots += eraser._snapshots;
        return [.. await EraseAsync(view, marked, searchesIndexes, cancellationToken).AnyContext(), .. parts];
    }

    /// <summary>Marks the records, the owner's first. Returns the clusters that are marked.</summary>
    private async Task<HashSet<JournalPart>> BeginAsync(JournalView view, CancellationToken cancellationToken)
    {
        var chain = view.GetChain(_id);
        foreach (var part in chain) await ConfirmAsync(view, part, cancellationToken).AnyContext();
        await new RecordMover(router).SettleSliceAsync(_id, cancellationToken).AnyContext();
        foreach (var part in chain) await _projections.WaitAsync(part, cancellationToken).AnyContext();
        HashSet<JournalPart> marked = [];
        foreach (var part in chain)
            if (await part.TryChangeAsync(new IdErasure(_id, IsForOwner: part == chain[0]), cancellationToken).AnyContext() is not null)
                marked.Add(part);
        foreach (var part in chain) await _projections.RecordOvertakenAsync(part, cancellationToken).AnyContext();
        return marked;
    }

    /// <summary>The oldest cluster goes first, so that the owner's mark covers all steps.</summary>
    private async Task<List<JournalPart>> EraseAsync(
        JournalView view, HashSet<JournalPart> marked, bool searchesIndexes, CancellationToken cancellationToken)
    {
        if (EraseElsewhereAsync is { } erase) await erase().AnyContext();
        var chain = view.GetChain(_id).Reverse().ToList();
        foreach (var part in chain) await EraseAsync(part, marked.Contains(part), searchesIndexes, cancellationToken).AnyContext();
        await ConfirmAsync(view, chain[^1], cancellationToken).AnyContext();
        return chain;
    }

    private async Task PurgeAsync(JournalPart part, CancellationToken cancellationToken)
    {
        var revision = 0L;
        List<string> reported = [];
        while (true)
        {
            try
            {
                if (revision == 0) revision = RevisionAnswer.Read(await SendAsync().AnyContext());
                var unfinished = JournalPurge.ReadReport((await SendAsync().AnyContext()).Span);
                if (unfinished.Count == 0) return;
                if (!unfinished.SequenceEqual(reported)) OnWaiting?.Invoke(part.Name, unfinished);
                reported = unfinished;
            }
            catch (QuorumException e) when (e.IsTemporary || e.Error == QuorumError.OutcomeUnknown)
            {
                // Both commands can be repeated.
            }

            await Task.Delay(s_pollPause, Scheduler.Time, cancellationToken).AnyContext();
        }

        async Task<ReadOnlyMemory<byte>> SendAsync() =>
            await part.Unqueued.TrySendAsync(CommandKind.PurgeJournal, new JournalPurge(part.Keys, revision).Encode(), cancellationToken)
                .AnyContext() ?? throw CommandSender.LacksClusters($"the ID is erased, but its data stays on disk: cluster '{part.Name}'");
    }

    private async Task ConfirmAsync(JournalView view, JournalPart part, CancellationToken cancellationToken)
    {
        var (found, _) = await part.ReadShareAsync(part.Unqueued, cancellationToken).AnyContext();
        await router.ConfirmAsync(view, part, found, cancellationToken).AnyContext();
    }

    private async Task EraseAsync(JournalPart part, bool isMarked, bool searchesIndexes, CancellationToken cancellationToken)
    {
        var record = await ReadAsync().AnyContext();
        try
        {
            await EraseAsync(part, record, isMarked, searchesIndexes, cancellationToken).AnyContext();
        }
        catch (QuorumException e) when (e.Error == QuorumError.Refused && record.Head is not null)
        {
            // If the record is gone, a concurrent erasure has finished first. That one may not have searched the indexes.
            record = await ReadAsync().AnyContext();
            if (record.Head is not null) throw;
            await EraseAsync(part, record, isMarked, searchesIndexes, cancellationToken).AnyContext();
        }

        async Task<(KeyValue? Head, long Revision)> ReadAsync() =>
            await new StoreReader(part.Other).GetAsync(_keys.Head(_id), cancellationToken).AnyContext();
    }

    private async Task EraseAsync(
        JournalPart part, (KeyValue? Head, long Revision) record, bool isMarked, bool searchesIndexes, CancellationToken cancellationToken)
    {
        var reader = new StoreReader(part.Other);
        var deleter = new EventDeleter(part.Other, _keys) { TrySendWithRecord = isMarked ? SendAsync : null };
        var (head, revision) = record;
        if (isMarked && head is not null && head.Value.Span is not [IdRecord.ErasingFormat, ..]) throw IsRunning("begun again");
        var unchanged = Txn.ModifiedAt(_keys.Head(_id), head?.ModRevision ?? 0);
        await EraseSnapshotsAsync(part, unchanged, cancellationToken).AnyContext();
        var (events, _) = await new JournalBrowser(reader, _keys).MeasureAsync('e', _id).AnyContext();
        try
        {
            var to = isMarked && head is not null ? long.MaxValue : Head.Decode(head);
            await deleter.DeleteAsync(_id, to, cancellationToken).AnyContext();
        }
        catch (InvalidDataException)
        {
            // Only the indexes can tell the tags of a damaged record.
            searchesIndexes = true;
        }

        await KeptEvents.EraseAsync(part, _id, revision, cancellationToken).AnyContext();
        if (searchesIndexes) await new IndexSearch(part, _id).EraseAsync(revision, cancellationToken).AnyContext();
        var last = new TxnRequest
        {
            Compare = { unchanged },
            Success =
            {
                Txn.Delete(_keys.Records(_id, 0)), Txn.Delete(_keys.Head(_id)), Txn.Delete(_keys.Id(_id)), Txn.Delete(_keys.Note(_id)),
            },
        };
        _events += events;
        if (!(await part.Other.CommitAsync(last, cancellationToken).AnyContext()).Response.Succeeded)
            throw IsRunning("stored more events");

        async Task<bool> SendAsync(DeleteBatch? batch, RecordTrim? trim)
        {
            var step = new IdDelete(_id, CreatedAt: 0, IdDelete.Erasing) { Batch = batch, Trim = trim };
            var result = await part.TryChangeAsync(step, cancellationToken).AnyContext();
            return result == ChangeResult.Done ? true : throw IsRunning("begun again");
        }
    }

    private async Task EraseSnapshotsAsync(JournalPart part, Compare unchanged, CancellationToken cancellationToken)
    {
        var reader = new StoreReader(part.Other);
        if ((await reader.GetAsync(_keys.Upload(_id), cancellationToken).AnyContext()).Entry is { } marker)
            await DeleteAsync(marker, FindUpload(marker, isMarker: true)).AnyContext();
        var manifests = PersistenceKeys.WithPrefix(_keys.Key('s', _id.Span));
        await foreach (var page in reader.ReadPagesAsync(manifests, 1, cancellationToken).AnyContext())
        {
            foreach (var manifest in page)
            {
                await DeleteAsync(manifest, FindUpload(manifest, isMarker: false)).AnyContext();
                _snapshots++;
            }
        }

        async Task DeleteAsync(KeyValue stored, Guid? upload)
        {
            var txn = new TxnRequest
            {
                Compare = { unchanged, Txn.ModifiedAt(stored.Key, stored.ModRevision) }, Success = { Txn.Delete(stored.Key) },
            };
            if (upload is { } chunked) txn.Success.Add(Txn.Delete(_keys.Chunks(chunked)));
            if (!(await part.Other.CommitAsync(txn, cancellationToken).AnyContext()).Response.Succeeded)
                throw IsRunning("changed a snapshot");
        }
    }
}
