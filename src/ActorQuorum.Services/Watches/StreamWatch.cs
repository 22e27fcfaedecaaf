using ActorQuorum.Platform.Turns;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.Server.Watches;

/// <summary>One watch within a stream. Only the stream's sender task accesses it.</summary>
internal sealed class StreamWatch(long id)
{
    public const int MaxChanges = 1000;

    /// <summary>A read on a shared thread never fills the list.</summary>
    public const int MaxListed = ReadMeter.SharedSteps + 1;

    private const int MaxBatchValueBytes = 1 << 20;

    /// <summary>A watch that is behind encodes this many changes faster into one buffer than into one array each.</summary>
    private const int MinSharedChanges = 16;

    // Limits the size of a batch, so that the other watches of the stream get their turn.
    private static readonly WatchLimits s_limits = new(MaxChanges, MaxBytes: 64 << 10, MaxListed);

    /// <summary>A batch that is shared is read on another thread, so its fixed cost is higher.</summary>
    private static readonly WatchLimits s_sharedLimits = s_limits with { MaxBytes = 512 << 10 };

    public long Id { get; } = id;

    public int SizeBytes { get; init; }

    public Watch Changes { get; set; } = null!;

    /// <summary>Sends the next events.</summary>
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

    /// <summary>Whether the watch has been up to date, and has not begun a <see cref="Hold"/> since.</summary>
    public bool IsLive { get; set; }

    /// <summary>Keeps the history while this watch gets a large revision, and catches up afterwards.</summary>
    public IDisposable? Hold { get; set; }

    /// <summary>Returns a watch at the same position, which any one thread can read.</summary>
    public StreamWatch Copy() => new(Id) { Changes = Changes.Copy(), WantsPrevious = WantsPrevious, WantsFragments = WantsFragments };

    /// <summary>Reads a shared batch into an empty list. Of a very large revision, the list gets only the first changes.</summary>
    public WatchState ReadBatch(List<KeyVersion> changes) =>
        Shorten(changes, Changes.Read(changes, s_sharedLimits.MaxChanges, s_sharedLimits.MaxBytes, s_sharedLimits.MaxListed));

    /// <summary>Like <see cref="ReadBatch"/>. Returns null if the read is long, needs the disk, or has many bytes.</summary>
    public WatchState? TryReadAtOnce(List<KeyVersion> changes)
    {
        var first = Changes.Next;
        if (Changes.TryReadAtOnce(changes, s_limits) is not { } state) return null;
        if (state != WatchState.Behind || changes.Count < MinSharedChanges) return Shorten(changes, state);
        Changes.Next = first;
        changes.Clear();
        return null;
    }

    /// <summary>Like <see cref="ReadBatch"/>, but a long read continues on another thread.</summary>
    public async ValueTask<WatchState> ReadBatchAsync(List<KeyVersion> changes, ReadTurn turn) =>
        Shorten(changes, await Changes.ReadAsync(changes, s_limits, turn));

    /// <summary>Returns all events of a batch.</summary>
    public IEnumerable<WatchEvent> GetEvents(List<KeyVersion> changes)
    {
        foreach (var change in changes.Count < MaxListed ? changes : Changes.ReadRevision(changes[0].ModRevision))
            yield return new(change, GetPrevious(change));
    }

    /// <summary>
    /// Counts previous values too, because they may have to be loaded from the disk. A batch exceeds <see cref="MaxBatchValueBytes"/> or
    /// fills its list only if it is a single revision.
    /// </summary>
    private WatchState Shorten(List<KeyVersion> changes, WatchState state)
    {
        var (sizeBytes, revisionStart) = (0L, 0);
        for (var i = 0; i < changes.Count; i++)
        {
            if (changes[i].ModRevision != changes[revisionStart].ModRevision) revisionStart = i;
            sizeBytes += changes[i].ValueLength + (GetPrevious(changes[i])?.ValueLength ?? 0);
            if ((sizeBytes <= MaxBatchValueBytes && i + 1 < MaxListed) || revisionStart == 0) continue;
            Changes.Next = changes[revisionStart].ModRevision;
            changes.RemoveRange(revisionStart, changes.Count - revisionStart);
            return WatchState.Behind;
        }

        return state;
    }

    private KeyVersion? GetPrevious(KeyVersion change) => WantsPrevious ? Changes.GetPrevious(change) : null;
}
