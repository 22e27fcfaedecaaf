using System.Collections.Immutable;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Copies;

/// <summary>A copy of a range of keys in this process, which follows the store until it is disposed.</summary>
/// <remarks>
/// The copy reads all keys at one revision, and then watches them. It trusts only one unbroken watch, because the store can be restored
/// while it is not connected. So it reads all keys again after any interruption, and keeps the old ones until that succeeds.
/// </remarks>
public sealed class LocalCopy : IAsyncDisposable, IDisposable
{
    /// <summary>The default limit for the size of the keys and values: 64 MiB.</summary>
    public const long DefaultMaxBytes = 64 << 20;

    /// <summary>The memory of an entry besides its key and value.</summary>
    private const int EntryBytes = 200;

    private static readonly TimeSpan s_firstPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_maxPauseInOutage = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(10);

    private static readonly ImmutableSortedDictionary<Bytes, StoreEntry> s_empty = ImmutableSortedDictionary.Create<Bytes, StoreEntry>(
        Comparer<Bytes>.Create(static (left, right) => left.Span.SequenceCompareTo(right.Span)));

    private readonly QuorumStore _store;
    private readonly StoreRange _range;
    private readonly long _maxBytes;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _following;
    private volatile LocalCopyState _current;
    private long _sizeBytes;
    private long _readAt;

    /// <summary>Begins to read the keys in the background.</summary>
    /// <param name="store">The store of a client or of a node.</param>
    /// <param name="range">The keys.</param>
    /// <param name="maxBytes">The size above which the copy keeps its old keys, and reports a problem. Each key counts 200 more.</param>
    public LocalCopy(QuorumStore store, StoreRange range, long maxBytes = DefaultMaxBytes)
    {
        ArgumentNullException.ThrowIfNull(store);
        ArgumentNullException.ThrowIfNull(range);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxBytes);
        _store = store;
        _range = range;
        _maxBytes = maxBytes;
        _current = new(s_empty, revision: 0) { StaleSince = Scheduler.Time.GetUtcNow() };
        _following = Scheduler.Run(RunAsync);
    }

    /// <summary>The newest state. The changes of one transaction appear in it together.</summary>
    public LocalCopyState Current => _current;

    /// <summary>Waits until the keys have been read once. After an error, the copy keeps trying.</summary>
    /// <param name="patience">How long to wait through an outage. By default, the first failed read ends the wait.</param>
    /// <param name="cancellationToken">Cancels only the wait.</param>
    /// <returns>The newest state.</returns>
    /// <exception cref="QuorumException">The keys cannot be read.</exception>
    /// <exception cref="ObjectDisposedException">The copy was disposed first.</exception>
    public async Task<LocalCopyState> LoadAsync(TimeSpan patience = default, CancellationToken cancellationToken = default)
    {
        var startedAt = Scheduler.Time.GetTimestamp();
        await foreach (var state in FollowAsync(cancellationToken).AnyContext())
        {
            if (state.Revision > 0) return state;
            if (state.Problem is not { } problem) continue;
            var hasTime = patience == Timeout.InfiniteTimeSpan || Scheduler.Time.GetElapsedTime(startedAt) < patience;
            if (hasTime && IsOutage(problem)) continue;
            throw problem is QuorumException known
                ? new QuorumException(known.Error, known.Message, known) { Cause = known.Cause }
                : new QuorumException(QuorumError.Refused, problem.Message, problem);
        }

        throw new ObjectDisposedException(nameof(LocalCopy));
    }

    /// <summary>Returns the current state, and each later one. A slow reader can miss some, but gets the newest.</summary>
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

    /// <summary>Stops following the store. <see cref="Current"/> keeps its keys.</summary>
    public void Dispose() => _ = _stop.SignalAsync();

    /// <inheritdoc cref="Dispose"/>
    /// <returns>A task that completes when the copy no longer uses the store.</returns>
    public async ValueTask DisposeAsync()
    {
        Dispose();
        await _following.AnyContext();
    }

    private static bool IsOutage(Exception error) =>
        error is QuorumException { Error: not (QuorumError.Refused or QuorumError.TooLarge) } or CompactedException;

    private static bool IsInterruption(Exception? error) =>
        error is null or CompactedException or QuorumException { Error: QuorumError.NoLeader };

    private static long GetSize(StoreEntry? entry) => entry is null ? 0 : EntryBytes + entry.Key.Length + entry.Value.Length;

    private async Task RunAsync()
    {
        Activity.Current = null;
        var pause = TimeSpan.Zero;
        while (!_stop.IsCancellationRequested)
        {
            var attempt = ReadAndWatchAsync();
            await attempt.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            var error = attempt.Exception?.InnerException;
            var wasWatching = _current.IsCurrent;
            var problem = wasWatching && IsInterruption(error) ? null : error;
            MarkStale(problem);

            // A watch that fails at once must not make the copy read all keys without a pause.
            var maxPause = problem is null || (!wasWatching && IsOutage(problem)) ? s_maxPauseInOutage : s_maxPause;
            pause = wasWatching && Scheduler.Time.GetElapsedTime(_readAt) > maxPause
                ? TimeSpan.Zero
                : TimeSpan.FromTicks(Math.Clamp(2 * pause.Ticks, s_firstPause.Ticks, maxPause.Ticks));
            await Task.Delay(pause, Scheduler.Time, _stop.Token).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }

        _current.Replaced.SetResult();
    }

    private async Task ReadAndWatchAsync()
    {
        await ReadAsync().AnyContext();
        _readAt = Scheduler.Time.GetTimestamp();
        var watch = _store.WatchAsync(_range.Interval, _current.Revision + 1, WatchKind.Unbroken, _stop.Token);
        await foreach (var changes in watch.AnyContext())
        {
            var entries = _current.Sorted.ToBuilder();
            foreach (var (key, entry, _) in changes.Changes)
            {
                _sizeBytes += GetSize(entry) - GetSize(entries.GetValueOrDefault(key));
                if (entry is null) entries.Remove(key);
                else entries[key] = entry;
            }

            ThrowIfTooLarge();
            Publish(new(entries.ToImmutable(), changes.Revision));
        }
    }

    private async Task ReadAsync()
    {
        var entries = s_empty.ToBuilder();
        var revision = 0L;
        _sizeBytes = 0;
        await foreach (var page in _store.ReadPagesAsync(_range, _stop.Token).AnyContext())
        {
            revision = page.Revision;
            _sizeBytes += page.Entries.Sum(GetSize);
            ThrowIfTooLarge();
            foreach (var entry in page.Entries) entries.Add(entry.Key, entry);
        }

        Publish(new(entries.Values.SequenceEqual(_current.Sorted.Values) ? _current.Sorted : entries.ToImmutable(), revision));
    }

    private void ThrowIfTooLarge()
    {
        if (_sizeBytes <= _maxBytes) return;
        throw new QuorumException(QuorumError.TooLarge, $"the keys of a local copy exceed its limit of {_maxBytes} bytes; copy fewer keys");
    }

    private void MarkStale(Exception? problem) => Publish(
        new(_current.Sorted, _current.Revision) { StaleSince = _current.StaleSince ?? Scheduler.Time.GetUtcNow(), Problem = problem });

    private void Publish(LocalCopyState next) => Interlocked.Exchange(ref _current, next).Replaced.SetResult();
}
