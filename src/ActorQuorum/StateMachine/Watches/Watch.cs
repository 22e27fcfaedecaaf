using ActorQuorum.Durability.Values;
using ActorQuorum.Locks;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Mvcc;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Watches;

/// <summary>The result of reading from a <see cref="Watch"/>.</summary>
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

/// <summary>The limits of <see cref="Watch.Read"/>.</summary>
internal readonly record struct WatchLimits(int MaxChanges, long MaxBytes, int MaxListed = int.MaxValue);

/// <summary>
/// The server-side cursor of an etcd watch, which reads the changes to a range of keys. It stores only the next revision and buffers
/// nothing, so a slow client costs no memory. A single consumer reads until the watch is up to date, calls <see cref="TryWait"/>, and reads
/// again when <see cref="OnReady"/> fires.
/// </summary>
internal sealed class Watch : IDisposable
{
    private const int MaxVersionsPerRead = 64 << 10;

    /// <summary>The cost of a change from the SSTables relative to one in memory, because it needs a lookup in each run.</summary>
    private const int StepsPerStoredChange = 8;

    /// <summary>The memory for a change that is loaded from an SSTable and for its predecessor, excluding their keys.</summary>
    private const int LoadedChangeBytes = 400;
    private readonly WatchHub _hub;

    /// <summary>Whether the start revision was already compacted when the watch was created.</summary>
    private readonly bool _wasCompacted;

    /// <summary>The first revision that the client asked for, or 0 if it watches from now on.</summary>
    private readonly long _startRevision;

    internal Watch(WatchHub hub, WatchOptions options, long from, long? now)
    {
        (_hub, Options, _startRevision) = (hub, options, from);
        NextRevision = from > 0 ? from : (now ?? hub.Source.History.Revision) + 1;
        _wasCompacted = NextRevision < hub.Source.Compacted.Watermark.For(options.Keys);
    }

    public WatchOptions Options { get; }

    /// <summary>
    /// For a watch on a lock's queue, the prefix of its own waiters' keys (see <see cref="DeferredLockWatches"/>). A prefix that belongs to
    /// another range is ignored, so that the timing of events reveals nothing about keys that the client may not read.
    /// </summary>
    public ByteString? WaiterPrefix
    {
        get;
        init => field = value is { IsEmpty: false } && Options.Keys == LockQueueScanner.GetKeys(LockWaiter.GetName(value)) ? value : null;
    }

    /// <summary>The next revision to read. All changes before it were read.</summary>
    public long NextRevision { get; internal set; }

    /// <summary>The revision from which a new watch can continue after <see cref="WatchState.Compacted"/>.</summary>
    public long CompactedRevision =>
        Math.Max(_hub.Source.Compacted.Watermark.For(Options.Keys), _hub.Source.History.Gaps.RoundUp(_startRevision));

    /// <summary>Called on any thread when there is something to read after <see cref="TryWait"/>. It must not block.</summary>
    public required Action OnReady { get; init; }

    /// <summary>Whether the watch is waiting for a change. Only <see cref="WatchHub"/> may set this property and the next two.</summary>
    internal bool IsWaiting { get; set; }

    internal WatchGroup? Group { get; set; }

    internal int IndexInGroup { get; set; }

    /// <summary>Whether this cursor comes from <see cref="Copy"/>, and so is not registered with the hub.</summary>
    private bool IsCopy { get; init; }

    /// <summary>Appends the next changes to a list, ordered by revision and then by key. Deletes appear as tombstones.</summary>
    /// <remarks>
    /// <paramref name="maxChanges"/> and <paramref name="maxBytes"/> are soft limits, because a revision is never split.
    /// <paramref name="maxListed"/> is a hard limit, and must exceed <paramref name="maxChanges"/>. If the list reaches it, the last
    /// revision may be incomplete, and must be read with <see cref="ReadRevision"/>.
    /// </remarks>
    public WatchState Read(List<KeyVersion> changes, int maxChanges, long maxBytes, int maxListed = int.MaxValue)
    {
        if (GetTerminalState() is { } end) return end;
        var (source, start, initialCount) = (_hub.Source, NextRevision, changes.Count);
        var history = source.History;
        using var reader = new ChangeReader(source, start, Options, _hub.Published);

        // If a restore has skipped the start revision, the client may have seen changes that were lost, so cancel the watch. This check
        // comes after the reader is created, so that it sees every gap that the reader could cross.
        if (history.Gaps.InvalidatesWatchFrom(_startRevision)) return WatchState.Compacted;
        var (revision, latest, versions, sizeBytes, loadedBytes) = (start - 1, reader.Latest, 0, 0L, 0L);
        while (source.Retained.For(Options.Keys) <= start && reader.MoveNext())
        {
            if (reader.Revision > revision || changes.Count == maxListed)
            {
                if (changes.Count - initialCount >= maxChanges || sizeBytes >= maxBytes || versions >= MaxVersionsPerRead)
                {
                    latest = revision;
                    break;
                }

                revision = reader.Revision;
            }

            versions++;
            var last = reader.Load(out var first);
            foreach (var version in (ReadOnlySpan<KeyVersion?>)[first, last])
            {
                if (version is null || changes.Count == maxListed) continue;
                ReadMeter.Spend(reader.ReadsFiles ? StepsPerStoredChange : 1);
                changes.Add(version);
                sizeBytes += version.Key.Length + version.ValueLength;
                if (reader.ReadsFiles && (loadedBytes += LoadedChangeBytes + (2L * version.Key.Length)) > _hub.MaxLoadedBytes)
                    throw TooLarge(revision);
            }
        }

        // A concurrent compaction may have dropped versions during the read.
        if (source.Retained.For(Options.Keys) > start)
        {
            changes.RemoveRange(initialCount, changes.Count - initialCount);
            return WatchState.Compacted;
        }

        NextRevision = Math.Max(start, latest + 1);

        // More remains if a limit stopped the loop, or if the reader covered only the older LSM layers and the in-memory history has later
        // revisions.
        return latest < reader.Latest || (reader.ReadsFiles && latest < history.Revision) ? WatchState.Behind : WatchState.UpToDate;
    }

    /// <summary>Like <see cref="Read"/> into an empty list, but returns null instead of doing a long read or accessing the disk.</summary>
    public WatchState? TryReadInline(List<KeyVersion> changes, in WatchLimits limits)
    {
        try
        {
            using var reads = DiskReads.Forbid();
            using var meter = ReadMeter.BeginShared();
            return Read(changes, limits.MaxChanges, limits.MaxBytes, limits.MaxListed);
        }
        catch (Exception failure) when (failure is ValueUnavailableException or LongReadException)
        {
            changes.Clear();
            return null;
        }
    }

    /// <summary>Like <see cref="Read"/> into an empty list, but a long read continues on another thread.</summary>
    /// <exception cref="QuorumException">An SSTable is corrupt, or a revision does not fit into memory.</exception>
    public ValueTask<WatchState> ReadAsync(List<KeyVersion> changes, in WatchLimits limits, ReadSchedulingOptions scheduling) =>
        TryReadInline(changes, limits) is { } state ? new(state) : new(ReadOnThreadAsync(changes, limits, scheduling));

    /// <summary>Returns a cursor with the same options and position. It needs no disposal, and cannot wait.</summary>
    public Watch Copy() => new(_hub, Options, from: 0, now: NextRevision - 1) { OnReady = static () => { }, IsCopy = true };

    /// <summary>
    /// Returns why the watch cannot continue, or null if no reason is known without reading. It is closed if the hub has stopped or has
    /// unregistered it (it then has no <see cref="Group"/>). It is compacted if its start revision was already compacted, or was skipped by
    /// a restore.
    /// </summary>
    public WatchState? GetTerminalState() =>
        _hub.IsStopped || (Group is null && !IsCopy) ? WatchState.Closed
        : (_wasCompacted && !IsCopy) || _hub.Source.History.Gaps.InvalidatesWatchFrom(_startRevision) ? WatchState.Compacted
        : null;

    /// <summary>Enumerates the changes of one revision without collecting them. It can block on disk reads.</summary>
    /// <exception cref="ValueUnavailableException">The revision has been compacted, so changes may be missing.</exception>
    public IEnumerable<KeyVersion> ReadRevision(long revision)
    {
        var source = _hub.Source;
        using var files = source.Older.Pin();
        using var reader = new ChangeReader(source, revision, Options, _hub.Published);
        while (reader.MoveNext() && reader.Revision == revision)
        {
            var last = reader.Load(out var first);
            if (last is not null) ReadMeter.Spend(reader.ReadsFiles ? StepsPerStoredChange : 1);
            if (first is not null) yield return first;
            if (last is not null) yield return last;
        }

        if (source.Retained.For(Options.Keys) > revision)
            throw new ValueUnavailableException(ValueProblem.Deleted, null, $"Revision {revision} has been compacted.");
    }

    /// <summary>Returns the version before a change, or null if the key did not exist or the version was compacted.</summary>
    public KeyVersion? GetPrevious(KeyVersion change) => change.ModRevision > _hub.Source.Retained.For(change.Key) ? change.Previous : null;

    /// <summary>
    /// Registers for the next change. If this method returns true, do not read until <see cref="OnReady"/> is called. If it returns
    /// false, a change may already be available, so read again.
    /// </summary>
    public bool TryWait() => _hub.TryWait(this);

    /// <summary>Closes the watch. <see cref="OnReady"/> may still be called once.</summary>
    public void Dispose() => _hub.Close(this);

    private static QuorumException TooLarge(long revision) => new(
        QuorumError.TooLarge,
        $"the changes of revision {revision} do not fit into this member's memory; "
        + "read the keys again and watch from that read's revision, and delete fewer keys at a time");

    private async Task<WatchState> ReadOnThreadAsync(List<KeyVersion> changes, WatchLimits limits, ReadSchedulingOptions scheduling)
    {
        WatchState ReadAgain(Watch watch)
        {
            changes.Clear();
            return watch.Read(changes, limits.MaxChanges, limits.MaxBytes, limits.MaxListed);
        }

        try
        {
            return await _hub.Reader.RunOnThreadAsync(this, ReadAgain, scheduling).ConfigureAwait(false);
        }
        catch (ValueUnavailableException)
        {
            // A merge (LSM compaction) has replaced the file, so the caller must read again.
            changes.Clear();
            return WatchState.Behind;
        }
    }
}
