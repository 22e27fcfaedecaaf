using System.Collections.Immutable;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Copies;

/// <summary>An in-memory cache of a range of keys, which a watch keeps up to date until the copy is disposed.</summary>
/// <remarks>
/// The copy reads all keys at one revision, and then watches them. After any interruption it reloads all keys instead of resuming the
/// watch, because the store may have been restored from a backup meanwhile. It keeps the old keys until the reload succeeds.
/// </remarks>
public sealed class LocalCopy : IAsyncDisposable, IDisposable
{
    /// <summary>The default limit for the size of the keys and values: 64 MiB.</summary>
    public const long DefaultMaxBytes = 64 << 20;

    /// <summary>The estimated memory overhead of an entry, in addition to its key and value.</summary>
    private const int EntryBytes = 200;

    private static readonly TimeSpan s_maxBackoffAfterRejection = TimeSpan.FromSeconds(10);

    /// <summary>The period of the timer that detects pauses of this process.</summary>
    private static readonly TimeSpan s_tickPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxResponseAge = TimeSpan.FromSeconds(2);

    /// <summary>A longer gap between two ticks means that the process was paused, or its thread pool blocked.</summary>
    private static readonly TimeSpan s_maxTickGap = TimeSpan.FromSeconds(4);

    /// <summary>If a watch has lasted this long before it is interrupted, the keys are reloaded without backoff.</summary>
    private static readonly TimeSpan s_stableWatchDuration = TimeSpan.FromSeconds(1);

    private static readonly ImmutableSortedDictionary<Bytes, StoreEntry> s_empty = ImmutableSortedDictionary.Create<Bytes, StoreEntry>(
        Comparer<Bytes>.Create(static (left, right) => left.Span.SequenceCompareTo(right.Span)));

    private readonly QuorumStore _store;
    private readonly StoreRange _range;
    private readonly long _maxBytes;
    private readonly Action<LocalCopyState, StoreChanges>? _onChanges;
    private readonly CancellationTokenSource _stop = new();
    private readonly TimeProvider _time = Scheduler.Time;
    private readonly Task _updateLoop;
    private volatile LocalCopyState _current;
    private long _sizeBytes;
    private long _readAt;
    private long _tickedAt;
    private volatile Attempt? _attempt;

    /// <summary>Begins to read the keys in the background.</summary>
    /// <param name="store">The store of a client or of a node.</param>
    /// <param name="range">The keys.</param>
    /// <param name="maxBytes">
    /// The size limit for keys and values, where each entry counts an extra 200 bytes. Above the limit, the copy keeps its old keys and
    /// reports the error in <see cref="LocalCopyState.Problem"/>.
    /// </param>
    public LocalCopy(QuorumStore store, StoreRange range, long maxBytes = DefaultMaxBytes)
        : this(store, range, maxBytes, onChanges: null)
    {
    }

    /// <summary>
    /// Also passes each batch of changes to <paramref name="onChanges"/> before the copy shows it, together with the state before it.
    /// </summary>
    internal LocalCopy(QuorumStore store, StoreRange range, long maxBytes, Action<LocalCopyState, StoreChanges>? onChanges)
    {
        ArgumentNullException.ThrowIfNull(store);
        ArgumentNullException.ThrowIfNull(range);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxBytes);
        _store = store;
        _range = range;
        _maxBytes = maxBytes;
        _onChanges = onChanges;
        _current = new(s_empty, revision: 0) { StaleSince = Scheduler.Time.GetUtcNow() };
        _updateLoop = Scheduler.Run(RunAsync);
    }

    /// <summary>The latest state, which is returned without a request. It never contains only a part of a transaction.</summary>
    public LocalCopyState Current
    {
        get
        {
            var state = _current;
            return state.IsCurrent && HasMissedTicks ? new(state.Sorted, state.Revision) { StaleSince = _time.GetUtcNow() } : state;
        }
    }

    internal static IComparer<Bytes> KeyOrder => s_empty.KeyComparer;

    private bool HasMissedTicks => _time.GetElapsedTime(Volatile.Read(ref _tickedAt)) > s_maxTickGap;

    /// <summary>
    /// Waits until the keys have been loaded for the first time. Even if this call fails, the copy keeps retrying in the background.
    /// </summary>
    /// <param name="patience">
    /// How long to keep waiting while the cluster is unavailable, or <see cref="Timeout.InfiniteTimeSpan"/>. By default, the first failed
    /// read ends the wait.
    /// </param>
    /// <param name="cancellationToken">Cancels only the wait.</param>
    /// <returns>The newest state.</returns>
    /// <exception cref="QuorumException">The keys cannot be read.</exception>
    /// <exception cref="ObjectDisposedException">The copy was disposed before it had loaded.</exception>
    public async Task<LocalCopyState> LoadAsync(TimeSpan patience = default, CancellationToken cancellationToken = default)
    {
        var startedAt = MonotonicTimestamp.Now;
        await foreach (var state in FollowAsync(cancellationToken).AnyContext())
        {
            if (state.Revision > 0) return state;
            if (state.Problem is not { } problem) continue;
            var hasTime = patience == Timeout.InfiniteTimeSpan || startedAt.Elapsed < patience;
            if (hasTime && IsOutage(problem)) continue;
            throw problem is QuorumException known ? known.Wrap() : new QuorumException(QuorumError.Refused, problem.Message, problem);
        }

        throw new ObjectDisposedException(nameof(LocalCopy));
    }

    /// <summary>Returns the current state and each later one. A slow reader can skip states, but always receives the latest.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The states. The sequence ends when the copy is disposed.</returns>
    public async IAsyncEnumerable<LocalCopyState> FollowAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        for (LocalCopyState? previous = null; _current != previous;)
        {
            yield return previous = _current;
            await previous.Replaced.Task.WaitAsync(cancellationToken).AnyContext();
        }
    }

    /// <summary>Stops updating the copy. <see cref="Current"/> keeps its last keys.</summary>
    public void Dispose() => _ = _stop.SignalAsync();

    /// <inheritdoc cref="Dispose"/>
    /// <returns>A task that completes when the copy no longer uses the store.</returns>
    public async ValueTask DisposeAsync()
    {
        Dispose();
        await _updateLoop.AnyContext();
    }

    /// <summary>
    /// Forces a reload of all keys, and returns the resulting state. If the copy is stale, returns its state immediately.
    /// </summary>
    internal async Task<LocalCopyState> ReadAgainAsync()
    {
        var state = _current;
        if (!state.IsCurrent || _attempt is not { } attempt) return state;
        attempt.IsReloadRequested = true;
        await attempt.Ended.SignalAsync().AnyContext();
        await attempt.NextRead.Task.AnyContext();
        return _current;
    }

    /// <summary>Whether an error means that the cluster is unavailable, as opposed to rejecting the request.</summary>
    private static bool IsOutage(Exception error) =>
        error is QuorumException { Error: not (QuorumError.Refused or QuorumError.TooLarge) } or CompactedException;

    /// <summary>Whether a watch ended for a routine reason, which is not reported as a problem.</summary>
    private static bool IsInterruption(Exception? error) =>
        error is null or CompactedException or QuorumException { Error: QuorumError.NoLeader };

    private static long GetSize(StoreEntry? entry) => entry is null ? 0 : EntryBytes + entry.Key.Length + entry.Value.Length;

    private async Task RunAsync()
    {
        Activity.Current = null;
        var outageBackoff = Backoff.Patient();
        var rejectionBackoff = new Backoff(TimeSpan.FromMilliseconds(100), s_maxBackoffAfterRejection);
        using var ticks = _time.CreateTimer(_ => OnTick(), null, s_tickPeriod, s_tickPeriod);
        while (!_stop.IsCancellationRequested)
        {
            var previous = _attempt;
            var attempt = _attempt = new();
            var following = ReadAndWatchAsync(attempt, previous);
            await following.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            var error = following.Exception?.InnerException;
            if (attempt.IsReloadRequested && error is null) continue;

            var wasWatching = _current.IsCurrent && attempt.HasRead;
            var problem = wasWatching && IsInterruption(error) ? null : error;
            MarkStale(problem);
            previous?.NextRead.TrySetResult();

            // Back off, so that a watch that keeps failing does not reload all keys in a tight loop. Use the short backoff after a routine
            // interruption, or if the cluster was unavailable for the read, and the long backoff after any other error. Skip the delay if
            // the watch had been running long enough.
            var backoff = problem is null || (!wasWatching && IsOutage(problem)) ? outageBackoff : rejectionBackoff;
            var steadyAfter = backoff == outageBackoff ? s_stableWatchDuration : s_maxBackoffAfterRejection;
            if (wasWatching && _time.GetElapsedTime(_readAt) > steadyAfter) backoff.Reset();
            else await backoff.PauseAsync(_stop.Token).AnyContext();
        }

        _attempt?.NextRead.TrySetResult();
        _current.Replaced.SetResult();
    }

    /// <summary>
    /// Detects process pauses. After a missed tick it cancels the watch to force a reload. It also stops recording ticks, so that
    /// <see cref="Current"/> reports the copy as stale until the reload succeeds.
    /// </summary>
    private void OnTick()
    {
        if (!HasMissedTicks) Volatile.Write(ref _tickedAt, _time.GetTimestamp());
        else if (_attempt is { HasRead: true } attempt) _ = attempt.Ended.SignalAsync();
    }

    private async Task ReadAndWatchAsync(Attempt attempt, Attempt? previous)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, attempt.Ended.Token);
        var stream = new ListAndWatch(_store, _range.Interval) { Kind = WatchKind.FailFast };
        await foreach (var changes in stream.ReadOnceAsync(ReadAsync, ended.Token).AnyContext())
        {
            if (!changes.IsSnapshot)
            {
                Publish(new(Apply(changes), changes.Revision));
                continue;
            }

            // Keep the same dictionary if nothing has changed, so that readers can compare references.
            var entries = Apply(changes);
            Volatile.Write(ref _tickedAt, _time.GetTimestamp());
            Publish(new(entries.Values.SequenceEqual(_current.Sorted.Values) ? _current.Sorted : entries, changes.Revision));
            _readAt = _time.GetTimestamp();
            attempt.HasRead = true;
            previous?.NextRead.TrySetResult();
        }
    }

    private ImmutableSortedDictionary<Bytes, StoreEntry> Apply(StoreChanges changes)
    {
        var entries = (changes.IsSnapshot ? s_empty : _current.Sorted).ToBuilder();
        if (changes.IsSnapshot) _sizeBytes = 0;
        foreach (var (key, entry, _) in changes.Changes)
        {
            _sizeBytes += GetSize(entry) - GetSize(entries.GetValueOrDefault(key));
            if (entry is null) entries.Remove(key);
            else entries[key] = entry;
        }

        ThrowIfTooLarge(_sizeBytes);
        _onChanges?.Invoke(Current, changes);
        return entries.ToImmutable();
    }

    /// <summary>
    /// Reads again after a slow response, which may already be outdated. A second slow response is accepted, because the link may be slow.
    /// </summary>
    private async Task<StorePage> ReadAsync() =>
        await TryReadAsync(s_maxResponseAge).AnyContext() ?? (await TryReadAsync(TimeSpan.MaxValue).AnyContext())!;

    /// <summary>
    /// Returns null if a page took longer than the limit. All pages have the revision of the first one, so any slow page makes the result
    /// outdated. The limit is not on the whole read, because a large range needs many pages.
    /// </summary>
    private async Task<StorePage?> TryReadAsync(TimeSpan maxPageTime)
    {
        var requestedAt = _time.GetTimestamp();
        List<StoreEntry> entries = [];
        var revision = 0L;
        var sizeBytes = 0L;
        await foreach (var page in _store.ReadPagesAsync(_range, _stop.Token).AnyContext())
        {
            if (_time.GetElapsedTime(requestedAt) > maxPageTime) return null;
            revision = page.Revision;
            sizeBytes += page.Entries.Sum(GetSize);
            ThrowIfTooLarge(sizeBytes);
            entries.AddRange(page.Entries);
            requestedAt = _time.GetTimestamp();
        }

        return new(entries, entries.Count, revision);
    }

    private void ThrowIfTooLarge(long sizeBytes)
    {
        if (sizeBytes <= _maxBytes) return;
        throw new QuorumException(QuorumError.TooLarge, $"the keys of a local copy exceed its limit of {_maxBytes} bytes; copy fewer keys");
    }

    private void MarkStale(Exception? problem) => Publish(
        new(_current.Sorted, _current.Revision) { StaleSince = _current.StaleSince ?? Scheduler.Time.GetUtcNow(), Problem = problem });

    private void Publish(LocalCopyState next) => Interlocked.Exchange(ref _current, next).Replaced.SetResult();

    /// <summary>One read of all keys, and the watch that follows it.</summary>
    private sealed class Attempt
    {
        /// <summary>Cancels the watch. The source is never disposed, because it holds only memory.</summary>
        public CancellationTokenSource Ended { get; } = new();

        /// <summary>Completes when the read of the next attempt has ended.</summary>
        public TaskCompletionSource NextRead { get; } = new(Scheduler.ContinueLater);

        public bool HasRead { get; set; }

        /// <summary>Whether a caller has forced a reload, during which the copy is still reported as current.</summary>
        public bool IsReloadRequested { get; set; }
    }
}
