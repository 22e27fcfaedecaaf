using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.Server.Watches;

/// <summary>
/// The state of one watch within a <see cref="WatchStream"/>: its options, its position in the MVCC history, and the methods that read its
/// next batch of changes. Only the stream's sender task accesses it.
/// </summary>
internal sealed class StreamWatch(long id)
{
    public const int MaxChanges = 1000;

    /// <summary>
    /// The maximum number of changes that one read returns in its list. Only a single very large revision fills the list, in which case
    /// <see cref="GetEvents"/> ignores the list and streams that revision from the store. An inline read (one on the stream's own thread)
    /// never reaches this count.
    /// </summary>
    public const int MaxListed = ReadMeter.SharedSteps + 1;

    private const int MaxBatchValueBytes = 1 << 20;

    /// <summary>
    /// A watch that is behind and reads at least this many changes inline discards them and uses a shared batch (one that is read and
    /// encoded once for all similar watches), because encoding into one buffer is faster than one array per event.
    /// </summary>
    private const int MinSharedChanges = 16;

    // Limits the size of a batch, so that the other watches of the stream get their turn.
    private static readonly WatchLimits s_limits = new(MaxChanges, MaxBytes: 64 << 10, MaxListed);

    /// <summary>Shared batches are larger, because reading on another thread has a higher fixed cost.</summary>
    private static readonly WatchLimits s_sharedLimits = s_limits with { MaxBytes = 512 << 10 };

    public long Id { get; } = id;

    public int SizeBytes { get; init; }

    /// <summary>The watch's cursor in the store's history.</summary>
    public Watch Changes { get; set; } = null!;

    /// <summary>The work item, queued on the stream, that sends this watch's next events.</summary>
    public Func<ValueTask> Read { get; set; } = null!;

    /// <summary>Whether events include the previous version.</summary>
    public bool WantsPrevious { get; init; }

    public bool WantsProgress { get; init; }

    /// <summary>Whether large responses are split.</summary>
    public bool WantsFragments { get; init; }

    /// <summary>Whether the watch has had no events in the current progress period.</summary>
    public bool IsQuiet { get; set; } = true;

    public bool IsClosed { get; set; }

    /// <summary>Whether the last batch was a shared one, and more changes follow.</summary>
    public bool IsCatchingUp { get; set; }

    /// <summary>
    /// Whether the watch has been keeping up, which entitles it to a <see cref="Hold"/> when it next meets a large revision. Taking the
    /// hold clears this flag until the watch is up to date again.
    /// </summary>
    public bool IsLive { get; set; }

    /// <summary>
    /// While set, delays MVCC compaction, so that the watch is not canceled while it receives a large revision and catches up.
    /// </summary>
    public IDisposable? Hold { get; set; }

    /// <summary>Returns an independent copy at the same position, which another thread can read.</summary>
    public StreamWatch Copy() => new(Id) { Changes = Changes.Copy(), WantsPrevious = WantsPrevious, WantsFragments = WantsFragments };

    /// <summary>
    /// Reads the changes of a shared batch into an empty list. For a very large revision, the list gets only the first changes.
    /// </summary>
    public WatchState ReadBatch(List<KeyVersion> changes) =>
        Truncate(changes, Changes.Read(changes, s_sharedLimits.MaxChanges, s_sharedLimits.MaxBytes, s_sharedLimits.MaxListed));

    /// <summary>
    /// Tries to read a small batch on the current thread. Returns null, without advancing the watch, if the read is long, needs the disk or
    /// returns too much data.
    /// </summary>
    public WatchState? TryReadInline(List<KeyVersion> changes)
    {
        var first = Changes.NextRevision;
        if (Changes.TryReadInline(changes, s_limits) is not { } state) return null;
        if (state != WatchState.Behind || changes.Count < MinSharedChanges) return Truncate(changes, state);
        Changes.NextRevision = first;
        changes.Clear();
        return null;
    }

    /// <summary>Like <see cref="ReadBatch"/>, but a long read continues on another thread.</summary>
    public async ValueTask<WatchState> ReadBatchAsync(List<KeyVersion> changes, ReadSchedulingOptions scheduling) =>
        Truncate(changes, await Changes.ReadAsync(changes, s_limits, scheduling));

    public IEnumerable<WatchEvent> GetEvents(List<KeyVersion> changes)
    {
        foreach (var change in changes.Count < MaxListed ? changes : Changes.ReadRevision(changes[0].ModRevision))
            yield return new(change, GetPrevious(change));
    }

    /// <summary>
    /// Shortens a batch to the whole revisions that fit within <see cref="MaxBatchValueBytes"/> and <see cref="MaxListed"/>. The first
    /// revision is always kept, however large it is. Previous values count toward the size, because they may have to be loaded from disk.
    /// </summary>
    private WatchState Truncate(List<KeyVersion> changes, WatchState state)
    {
        var (sizeBytes, revisionStart) = (0L, 0);
        for (var i = 0; i < changes.Count; i++)
        {
            if (changes[i].ModRevision != changes[revisionStart].ModRevision) revisionStart = i;
            sizeBytes += changes[i].ValueLength + (GetPrevious(changes[i])?.ValueLength ?? 0);
            if ((sizeBytes <= MaxBatchValueBytes && i + 1 < MaxListed) || revisionStart == 0) continue;
            Changes.NextRevision = changes[revisionStart].ModRevision;
            changes.RemoveRange(revisionStart, changes.Count - revisionStart);
            return WatchState.Behind;
        }

        return state;
    }

    private KeyVersion? GetPrevious(KeyVersion change) => WantsPrevious ? Changes.GetPrevious(change) : null;
}
