using System.Data.Common;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Stores the offsets of one projection worker, which handles a range of slices (hash partitions of the persistence IDs). It also fences
/// earlier workers of those slices, so that they can no longer commit.
/// </summary>
/// <remarks>
/// <para>A projection's offset keys together cover each slice exactly once. A key is named after its first slice, and lists the positions
/// of its slices. A position has one offset per cluster of the journal. Its <c>PassedMoves</c> counts the moves of slices between clusters
/// for which the query has finished reading the source cluster.</para>
/// <para>A new worker splits and merges keys until one key holds exactly its own slices. This modifies or deletes every key that had any of
/// those slices. Each commit is a compare-and-swap on the worker's key, so the next commit of an earlier worker fails, even if the number
/// of workers has changed.</para>
/// </remarks>
internal sealed class WorkerOffsets(QuorumStore store, string key, long claimRevision, List<JournalPosition> claimed) : IWorkerOffsets
{
    /// <summary>The number of keys that one transaction merges, which is below the limit of 128 conditions.</summary>
    private const int KeysPerStep = 100;

    private const string RepairAdvice = "Set a position with `aq journal projections`.";

    private long _revision = claimRevision;

    public List<JournalPosition> Positions { get; private set; } = claimed;

    /// <summary>Whether any slice of the projection had an offset when this worker claimed its own.</summary>
    public bool HasAnyProgress { get; private init; }

    public static async Task<WorkerOffsets> ClaimAsync(
        QuorumStore store, string prefix, SliceRange slices, CancellationToken cancellationToken)
    {
        var backoff = Backoff.Quick();
        while (true)
        {
            var range = StoreRange.StartingWith(prefix);
            var page = await store.RangeAsync(range, SliceRange.Count, cancellationToken: cancellationToken).AnyContext();
            var stored = page.Entries.Select(entry => (entry.Key, entry.ModRevision, Positions: Parse(entry))).ToList();

            // A new projection has no keys, so assume one key for all slices. Its revision of zero requires that the key does not exist
            // yet.
            if (stored.Count == 0) stored.Add((GetKey(prefix, 0), 0, [JournalPosition.Start]));
            RequireAllSlices(prefix, [.. stored.SelectMany(key => key.Positions)]);
            var overlapping = stored.Where(key => key.Positions.Restrict(slices.First, slices.Last).Count > 0).Take(KeysPerStep).ToList();
            List<JournalPosition> all = [.. overlapping.SelectMany(key => key.Positions)];
            var own = all.Restrict(slices.First, slices.Last);

            // Rewrite the overlapping keys as up to three: the slices before this worker's, its own, and those after.
            var parts = new[] { all.Restrict(0, slices.First - 1), own, all.Restrict(slices.Last + 1, SliceRange.Count) }
                .Where(part => part.Count > 0).ToDictionary(part => (Bytes)GetKey(prefix, part[0].Slices.First));

            var transaction = new StoreTransaction();
            foreach (var key in overlapping) transaction.WhenUnchanged(key.Key, key.ModRevision);
            foreach (var key in overlapping.Where(key => !parts.ContainsKey(key.Key))) transaction.Delete(key.Key);
            foreach (var (key, positions) in parts) transaction.Put(key, string.Join(' ', positions));
            var (isStored, revision) = await store.CommitAsync(transaction, cancellationToken).AnyContext();

            // If the slices span more keys than one transaction can merge, the next iteration continues.
            if (isStored && own[^1].Slices.Last == slices.Last)
            {
                return new(store, GetKey(prefix, slices.First), revision, own)
                {
                    HasAnyProgress = stored.Exists(key => key.Positions.HasProgress),
                };
            }

            if (!isStored) await backoff.DelayAsync(cancellationToken).AnyContext();
        }
    }

    /// <summary>Parses all offset keys of a projection, and verifies that they cover each slice once.</summary>
    public static List<JournalPosition> Read(string prefix, IEnumerable<StoreEntry> entries)
    {
        List<JournalPosition> positions = [.. entries.SelectMany(Parse).DefaultIfEmpty(JournalPosition.Start)];
        RequireAllSlices(prefix, positions);
        return positions;
    }

    /// <summary>Adds the writes that set one position for all slices, which fences all workers.</summary>
    public static void Replace(StoreTransaction writes, string prefix, JournalPosition position)
    {
        writes.Put(GetKey(prefix, 0), position.ToString());
        writes.Request.Success.Add(Txn.Delete(StoreRange.StartingWith(prefix).Interval with { Start = ((Bytes)GetKey(prefix, 1)).Memory }));
    }

    public async Task<bool> TryCommitAsync(
        Func<StoreTransaction, DbTransaction?, Task<bool>> work, List<JournalPosition> positions, CancellationToken cancellationToken)
    {
        var writes = new StoreTransaction();
        return await work(writes, null).AnyContext() && await TryCommitAsync(writes, positions, cancellationToken).AnyContext();
    }

    public Task OnIdleAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Stores positions together with the handler's writes. Returns false if one of the handler's conditions is false.</summary>
    /// <exception cref="WorkerReplacedException">Another worker has claimed some of the slices.</exception>
    public async Task<bool> TryCommitAsync(StoreTransaction writes, List<JournalPosition> positions, CancellationToken cancellationToken)
    {
        positions = positions.Merge();
        writes.WhenUnchanged(key, _revision).Put(key, string.Join(' ', positions));
        var (isStored, revision) = await store.CommitAsync(writes, cancellationToken).AnyContext();
        if (!isStored)
        {
            var entry = await store.GetAsync(key, cancellationToken: cancellationToken).AnyContext();
            return entry?.ModRevision == _revision ? false : throw new WorkerReplacedException();
        }

        _revision = revision;
        Positions = positions;
        return true;
    }

    private static string GetKey(string prefix, int slice) => FormattableString.Invariant($"{prefix}{slice:0000}");

    private static List<JournalPosition> Parse(StoreEntry entry) =>
    [
        .. entry.Value.ToString().Split(' ', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(text =>
            JournalPosition.Parse(text) ?? throw new InvalidDataException($"The key '{entry.Key}' has no offset. {RepairAdvice}")),
    ];

    private static void RequireAllSlices(string prefix, List<JournalPosition> positions)
    {
        if (positions.CoverAllSlices) return;
        throw new InvalidDataException($"The keys below '{prefix}' do not have each slice once. {RepairAdvice}");
    }
}

/// <summary>Makes a worker restart from the stored offsets without reporting an error.</summary>
internal sealed class WorkerReplacedException() : Exception("Another worker has taken over some of the slices, or all must stop.");
