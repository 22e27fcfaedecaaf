using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Watches;

internal enum WatchState
{
    /// <summary>All changes so far were read.</summary>
    UpToDate,

    /// <summary>There may be more to read.</summary>
    Behind,

    /// <summary>Unread changes have been compacted, or the watch begins at a skipped revision. The watch cannot continue.</summary>
    Compacted,

    /// <summary>The node has stopped, or the watch was closed.</summary>
    Closed,
}

/// <summary>
/// Reads the changes to a range of keys. A watch stores only the next revision and buffers nothing, so a slow reader costs no memory.
/// A single consumer reads until the watch is up to date, calls <see cref="TryWait"/>, and reads again when <see cref="OnReady"/> fires.
/// </summary>
internal sealed class Watch : IDisposable
{
    private const int MaxVersionsPerRead = 64 << 10;
    private readonly WatchHub _hub;
    private readonly bool _wasCompacted;

    /// <summary>The first revision that the client asked for, or 0 if it watches from now on.</summary>
    private readonly long _from;

    internal Watch(WatchHub hub, WatchOptions options, long from, long? now)
    {
        (_hub, Options, _from) = (hub, options, from);
        Next = from > 0 ? from : (now ?? hub.Source.History.Revision) + 1;
        _wasCompacted = Next < hub.Source.Compacted.Value;
    }

    public WatchOptions Options { get; }

    /// <summary>The next revision to read. All changes before it were read.</summary>
    public long Next { get; internal set; }

    /// <summary>The revision from which a new watch can continue after <see cref="WatchState.Compacted"/>.</summary>
    public long CompactedRevision => Math.Max(_hub.Source.Compacted.Value, _hub.Source.History.Gaps.RoundUp(_from));

    /// <summary>Called on any thread when there is something to read after <see cref="TryWait"/>. It must not block.</summary>
    public required Action OnReady { get; init; }

    /// <summary>Whether the watch is waiting for a change. Only <see cref="WatchHub"/> may set this property and the next two.</summary>
    internal bool IsWaiting { get; set; }

    internal WatchGroup? Group { get; set; }

    internal int IndexInGroup { get; set; }

    /// <summary>
    /// Appends the next changes to a list, ordered by revision and then by key. Deletes appear as tombstones. A revision is never split,
    /// so the result can exceed <paramref name="maxChanges"/> and <paramref name="maxBytes"/>.
    /// </summary>
    public WatchState Read(List<KeyVersion> changes, int maxChanges, long maxBytes)
    {
        if (_hub.IsStopped || Group is null) return WatchState.Closed;
        if (_wasCompacted) return WatchState.Compacted;
        var history = _hub.Source.History;
        var (start, initialCount, state) = (Next, changes.Count, WatchState.UpToDate);
        var reader = history.ReadFrom(start);

        // The client may know changes that are lost. Check after creating the reader, which must not get past an unnoticed gap.
        if (history.Gaps.Contains(_from)) return WatchState.Compacted;
        var (revision, versions, sizeBytes) = (start - 1, 0, 0L);
        while (reader.MoveNext())
        {
            var version = reader.Current;
            if (version.ModRevision > revision)
            {
                if (changes.Count - initialCount >= maxChanges || sizeBytes >= maxBytes || versions >= MaxVersionsPerRead)
                {
                    state = WatchState.Behind;
                    break;
                }

                revision = version.ModRevision;
            }

            versions++;
            if (!Options.Includes(version)) continue;
            changes.Add(version);
            sizeBytes += version.Key.Length + version.ValueLength;
        }

        // A concurrent compaction may have dropped versions during the read.
        if (history.Oldest > start)
        {
            changes.RemoveRange(initialCount, changes.Count - initialCount);
            return WatchState.Compacted;
        }

        Next = state == WatchState.Behind ? revision + 1 : Math.Max(start, reader.Latest + 1);
        return state;
    }

    /// <summary>Returns the version before a change, or null if the key did not exist or the version was compacted.</summary>
    public KeyVersion? GetPrevious(KeyVersion change) => change.ModRevision > _hub.Source.History.Oldest ? change.Previous : null;

    /// <summary>Refuses to load more values from the disk than fit in memory. One revision can delete the whole store.</summary>
    /// <exception cref="QuorumException">The values are too large.</exception>
    public void ThrowIfTooLarge(IEnumerable<KeyVersion> changes, bool withPrevious)
    {
        var sizeBytes = 0L;
        foreach (var change in changes) sizeBytes += GetDiskSize(change) + (withPrevious ? GetDiskSize(GetPrevious(change)) : 0);
        if (sizeBytes <= _hub.MaxLoadedBytes) return;
        throw new QuorumException(
            QuorumError.TooLarge,
            $"the events of one revision have {sizeBytes} bytes of values, but this member has memory for {_hub.MaxLoadedBytes}; "
            + "read the keys again and watch from there, or watch with fragments or without previous values");

        static long GetDiskSize(KeyVersion? version) => version?.Reference?.Length ?? 0;
    }

    /// <summary>
    /// Registers for the next change. If this method returns true, do not read until <see cref="OnReady"/> is called. If it returns
    /// false, a change may already be available, so read again.
    /// </summary>
    public bool TryWait() => _hub.TryWait(this);

    /// <summary>Closes the watch. <see cref="OnReady"/> may still be called once.</summary>
    public void Dispose() => _hub.Close(this);
}
