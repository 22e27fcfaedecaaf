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
internal sealed class WorkerOffsets
{
    /// <summary>The number of keys that one transaction merges, which is below the limit of 128 conditions.</summary>
    private const int KeysPerStep = 100;

    private const string RepairAdvice = "Set a position with `aq journal projections`.";

    private readonly QuorumStore _store;
    private readonly string _key;
    private long _revision;

    private WorkerOffsets(QuorumStore store, string key, long revision, List<JournalPosition> positions)
    {
        _store = store;
        _key = key;
        _revision = revision;
        Positions = positions;
    }

    /// <summary>
    /// The positions in the order of their slices. A worker that has taken over from several others starts with one position from each.
    /// They are merged into one when its query has passed the highest of them.
    /// </summary>
    public List<JournalPosition> Positions { get; private set; }

    /// <summary>The latest position from which a query returns all unhandled events.</summary>
    public JournalPosition Start => new(
        new(Positions[0].Slices.First, Positions[^1].Slices.Last), Positions.Min(position => position.PassedMoves),
        [.. GetClusters(Positions).Select(cluster => Positions.Min(position => position.GetOffset(cluster)))]);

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
            var overlapping = stored.Where(key => Restrict(key.Positions, slices.First, slices.Last).Count > 0).Take(KeysPerStep).ToList();
            List<JournalPosition> all = [.. overlapping.SelectMany(key => key.Positions)];
            var own = Restrict(all, slices.First, slices.Last);

            // Rewrite the overlapping keys as up to three: the slices before this worker's, its own, and those after.
            var parts = new[] { Restrict(all, 0, slices.First - 1), own, Restrict(all, slices.Last + 1, SliceRange.Count) }
                .Where(part => part.Count > 0).ToDictionary(part => (Bytes)GetKey(prefix, part[0].Slices.First));

            var transaction = new StoreTransaction();
            foreach (var key in overlapping) transaction.WhenUnchanged(key.Key, key.ModRevision);
            foreach (var key in overlapping.Where(key => !parts.ContainsKey(key.Key))) transaction.Delete(key.Key);
            foreach (var (key, positions) in parts) transaction.Put(key, string.Join(' ', positions));
            var (isStored, revision) = await store.CommitAsync(transaction, cancellationToken).AnyContext();

            // If the slices span more keys than one transaction can merge, the next iteration continues.
            if (isStored && own[^1].Slices.Last == slices.Last) return new(store, GetKey(prefix, slices.First), revision, own);
            if (!isStored) await Task.Delay(backoff.Next(), Scheduler.Time, cancellationToken).AnyContext();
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

    /// <summary>
    /// Whether an earlier worker has handled the event. That is possible only with several positions, because the query starts at the
    /// lowest.
    /// </summary>
    public bool HasHandled(FoundEvent found)
    {
        if (Positions.Count == 1) return false;
        var slice = SliceRange.GetSlice(found.PersistenceId);
        return found.Offset <= Positions.Find(position => position.Slices.Contains(slice))!.GetOffset(found.Cluster);
    }

    /// <summary>Returns the positions that result from handling all events up to the query's position <paramref name="reached"/>.</summary>
    public List<JournalPosition> Advance(JournalPosition reached) => Positions.ConvertAll(position => position with
    {
        PassedMoves = Math.Max(position.PassedMoves, reached.PassedMoves),
        Offsets = [.. GetClusters([position, reached]).Select(next => Math.Max(position.GetOffset(next), reached.GetOffset(next)))],
    });

    /// <summary>Stores positions together with the handler's writes. Returns false if one of the handler's conditions is false.</summary>
    /// <exception cref="WorkerReplacedException">Another worker has claimed some of the slices.</exception>
    public async Task<bool> TryCommitAsync(StoreTransaction writes, List<JournalPosition> positions, CancellationToken cancellationToken)
    {
        positions = Merge(positions);
        writes.WhenUnchanged(_key, _revision).Put(_key, string.Join(' ', positions));
        var (isStored, revision) = await _store.CommitAsync(writes, cancellationToken).AnyContext();
        if (!isStored)
        {
            var entry = await _store.GetAsync(_key, cancellationToken: cancellationToken).AnyContext();
            return entry?.ModRevision == _revision ? false : throw new WorkerReplacedException();
        }

        _revision = revision;
        Positions = positions;
        return true;
    }

    private static IEnumerable<int> GetClusters(List<JournalPosition> positions) =>
        Enumerable.Range(0, positions.Max(position => position.Offsets.Length));

    private static string GetKey(string prefix, int slice) => FormattableString.Invariant($"{prefix}{slice:0000}");

    private static List<JournalPosition> Parse(StoreEntry entry) =>
    [
        .. entry.Value.ToString().Split(' ', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(text =>
            JournalPosition.Parse(text) ?? throw new InvalidDataException($"The key '{entry.Key}' has no offset. {RepairAdvice}")),
    ];

    private static void RequireAllSlices(string prefix, List<JournalPosition> positions)
    {
        var starts = positions.Select(position => position.Slices.First).Append(SliceRange.Count);
        if (starts.SequenceEqual(positions.Select(position => position.Slices.Last + 1).Prepend(0))) return;
        throw new InvalidDataException($"The keys below '{prefix}' do not have each slice once. {RepairAdvice}");
    }

    /// <summary>Restricts the positions to the slices from <paramref name="first"/> to <paramref name="last"/>.</summary>
    private static List<JournalPosition> Restrict(List<JournalPosition> positions, int first, int last) =>
    [
        .. positions.Where(position => position.Slices.Last >= first && position.Slices.First <= last).Select(position =>
            position with { Slices = new(Math.Max(first, position.Slices.First), Math.Min(last, position.Slices.Last)) }),
    ];

    /// <summary>Joins adjacent positions that have the same offsets.</summary>
    private static List<JournalPosition> Merge(List<JournalPosition> positions)
    {
        List<JournalPosition> merged = [];
        foreach (var next in positions)
        {
            if (merged is [.., var last] && GetClusters([last, next]).All(cluster => last.GetOffset(cluster) == next.GetOffset(cluster)))
                merged[^1] = new(new(last.Slices.First, next.Slices.Last), Math.Min(last.PassedMoves, next.PassedMoves), last.Offsets);
            else merged.Add(next);
        }

        return merged;
    }
}

/// <summary>Makes a worker restart from the stored offsets without reporting an error.</summary>
#pragma warning disable CA1032, CA1064 // Only the worker catches it.
internal sealed class WorkerReplacedException() : Exception("Another worker has taken over some of the slices, or all must stop.");
#pragma warning restore CA1032, CA1064
