using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.Server.Watches;

/// <summary>One watch within a stream. Only the stream's sender task accesses it.</summary>
internal sealed class StreamWatch(long id)
{
    public const int MaxChanges = 1000;

    public const int MaxListed = 1024;
    private const int MaxBatchValueBytes = 1 << 20;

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

    /// <summary>
    /// Like <see cref="Watch.Read"/>, but previous values count too, because they may have to be loaded from the disk. A batch exceeds
    /// <see cref="MaxBatchValueBytes"/> only if it is a single revision. Of a very large one, the list gets only the first changes.
    /// </summary>
    public async ValueTask<WatchState> ReadBatchAsync(List<KeyVersion> changes, long maxBytes)
    {
        var state = await Changes.ReadAsync(changes, MaxChanges, maxBytes, MaxListed);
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

    /// <summary>Returns all events of a batch from <see cref="ReadBatchAsync"/>.</summary>
    public IEnumerable<WatchEvent> GetEvents(List<KeyVersion> changes)
    {
        foreach (var change in changes.Count < MaxListed ? changes : Changes.ReadRevision(changes[0].ModRevision))
            yield return new(change, GetPrevious(change));
    }

    private KeyVersion? GetPrevious(KeyVersion change) => WantsPrevious ? Changes.GetPrevious(change) : null;
}
