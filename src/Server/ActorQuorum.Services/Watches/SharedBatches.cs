using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.Server.Watches;

/// <summary>
/// Reads and encodes a batch of events once for all watches with the same range, options and position (request coalescing).
/// <see cref="WatchDelivery"/> uses it for expensive reads: large revisions, and history for watches that are catching up. Batches are
/// reference-counted, and stay cached for about a second for watches that arrive later.
/// </summary>
internal sealed class SharedBatches(WatchServiceOptions options, TimeProvider time) : IDisposable
{
    private const int MaxIdle = 8;
    private static readonly TimeSpan s_idleTime = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<Key, Entry> _entries = [];

    /// <summary>The cached entries that no watch is using, oldest first.</summary>
    private readonly List<Entry> _idle = [];

    private ITimer? _timer;
    private long _readCount;

    public long ReadCount => Interlocked.Read(ref _readCount);

    /// <summary>Whether the watch's next batch is being read, or is ready.</summary>
    public bool Has(WatchHub hub, StreamWatch watch, bool isJson)
    {
        lock (_gate) return _entries.Count > 0 && _entries.ContainsKey(GetKey(hub, watch, isJson));
    }

    /// <summary>
    /// Returns a handle to the watch's next batch, starting the read if necessary, without advancing the watch. Dispose the handle once the
    /// batch is sent.
    /// </summary>
    /// <param name="hub">The store of the watch.</param>
    /// <param name="watch">The watch.</param>
    /// <param name="isJson">Whether its stream uses the JSON gateway.</param>
    /// <param name="scheduling">
    /// The scheduling options for a new read. Its cancellation token is ignored, because other watches may join the read.
    /// </param>
    public SharedBatchHandle Join(WatchHub hub, StreamWatch watch, bool isJson, ReadSchedulingOptions scheduling)
    {
        var key = GetKey(hub, watch, isJson);
        Entry? entry;
        lock (_gate)
        {
            if (_entries.TryGetValue(key, out entry))
            {
                if (entry.ReferenceCount++ == 0) _idle.Remove(entry);
                return new(this, entry);
            }

            // Start with two references: the caller's and the read's own.
            _entries[key] = entry = new(key) { ReferenceCount = 2 };
        }

        _ = ReadAsync(entry, watch.Copy(), scheduling with { CancellationToken = CancellationToken.None });
        return new(this, entry);
    }

    public void Dispose()
    {
        lock (_gate) _timer?.Dispose();
        DropIdle(TimeSpan.Zero);
    }

    private static Key GetKey(WatchHub hub, StreamWatch watch, bool isJson) =>
        new(hub, watch.Changes.NextRevision, watch.Changes.Options, watch.WantsFragments, isJson);

    private async Task ReadAsync(Entry entry, StreamWatch origin, ReadSchedulingOptions scheduling)
    {
        // Skip the read if only its own reference is left, which means that no watch waits for it any more.
        EncodedBatch? Read(StreamWatch watch) =>
            Volatile.Read(ref entry.ReferenceCount) == 1 ? null : EncodedBatch.TryRead(watch.Copy(), entry.Key.IsJson, options);

        try
        {
            Interlocked.Increment(ref _readCount);
            var reader = entry.Key.Hub.Reader;
            var batch = await reader.RunOnThreadAsync(origin, Read, scheduling);

            // The read may have lacked memory, so try again after freeing the cached batches.
            if (batch is null && DropIdle(TimeSpan.Zero)) batch = await reader.RunOnThreadAsync(origin, Read, scheduling);
            entry.Batch.SetResult(batch);
        }
        catch (ValueUnavailableException)
        {
            // A value was compacted or is corrupt, or an LSM merge has deleted its file. Each watch then reads separately and handles the
            // cause itself.
            entry.Batch.SetResult(null);
        }
        catch (Exception failure)
        {
            entry.Batch.SetException(failure);
        }

        // Do not cache a batch that failed or made no progress, or a retrying watch would get it again.
        if (entry.Result is not { State: WatchState.Behind or WatchState.UpToDate } read || read.Next == entry.Key.Next)
        {
            lock (_gate) Unlist(entry);
        }

        Release(entry);
    }

    private void Release(Entry entry)
    {
        lock (_gate)
        {
            if (--entry.ReferenceCount > 0) return;
            entry.IdleSince = time.GetTimestamp();
            _idle.Add(entry);

            // Free the entry at once if it is no longer cached. Otherwise evict the oldest idle entry if there are too many.
            if (_entries.GetValueOrDefault(entry.Key) != entry) Drop(entry);
            else if (_idle.Count > MaxIdle) Drop(_idle[0]);

            // Start the expiry timer for the first idle entry. DropIdle restarts it while entries remain.
            if (_idle.Count != 1) return;
            _timer ??= time.CreateTimer(_ => DropIdle(s_idleTime), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            _timer.Change(s_idleTime, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>
    /// Frees the batches that have been unused for at least <paramref name="minAge"/>, and returns whether there were any.
    /// </summary>
    private bool DropIdle(TimeSpan minAge)
    {
        lock (_gate)
        {
            var count = _idle.Count;
            while (_idle.Count > 0 && time.GetElapsedTime(_idle[0].IdleSince) >= minAge) Drop(_idle[0]);
            if (_idle.Count > 0) _timer!.Change(s_idleTime, Timeout.InfiniteTimeSpan);
            return _idle.Count < count;
        }
    }

    private void Drop(Entry entry)
    {
        _idle.Remove(entry);
        Unlist(entry);
        entry.Result?.Dispose();
    }

    private void Unlist(Entry entry)
    {
        if (_entries.GetValueOrDefault(entry.Key) == entry) _entries.Remove(entry.Key);
    }

    internal readonly struct SharedBatchHandle(SharedBatches owner, Entry entry) : IDisposable
    {
        /// <summary>The batch, or null if the watch must read its events separately.</summary>
        public Task<EncodedBatch?> Batch => entry.Batch.Task;

        public void Dispose() => owner.Release(entry);
    }

    internal readonly record struct Key(WatchHub Hub, long Next, WatchOptions Options, bool WantsFragments, bool IsJson);

    internal sealed class Entry(Key key)
    {
        public int ReferenceCount;

        public Key Key => key;

        public TaskCompletionSource<EncodedBatch?> Batch { get; } = new(Scheduler.ContinueLater);

        public EncodedBatch? Result => Batch.Task.IsCompletedSuccessfully ? Batch.Task.Result : null;

        public long IdleSince { get; set; }
    }
}
