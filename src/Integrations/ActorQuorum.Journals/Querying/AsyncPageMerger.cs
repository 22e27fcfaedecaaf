using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Querying;

/// <summary>
/// Merges several asynchronous sequences of pages, one per cluster of a journal, by returning whichever page arrives first. Each sequence
/// reads at most one page ahead, and a stalled sequence delays no other.
/// </summary>
/// <param name="caller">Cancels the merge with an exception.</param>
/// <param name="outdated">Ends the merge without an exception, because the journal's map of clusters has changed.</param>
internal sealed class AsyncPageMerger<T>(CancellationToken caller, CancellationToken outdated) : IAsyncDisposable
    where T : class
{
    private readonly CancellationTokenSource _ended = CancellationTokenSource.CreateLinkedTokenSource(caller, outdated);
    private readonly List<Feed> _feeds = [];

    /// <summary>Whether the merge has ended because the journal's map of clusters has changed.</summary>
    public bool IsOutdated { get; private set; }

    /// <summary>The key of the sequence that produced the last page or exception.</summary>
    public int Key { get; private set; }

    /// <summary>Whether to start reading a sequence's next page as soon as the given page is returned.</summary>
    public Func<T, bool>? ReadsAheadOf { get; init; }

    public void Add(int key, Func<CancellationToken, IAsyncEnumerable<T>> open) =>
        _feeds.Add(new(key, open(_ended.Token).GetAsyncEnumerator(_ended.Token)));

    /// <summary>Returns null once all sequences have ended, or the map has changed.</summary>
    public async Task<T?> NextAsync()
    {
        while (_feeds.Count > 0)
        {
            foreach (var idle in _feeds) idle.PendingMoveNext ??= idle.Pages.MoveNextAsync().AsTask();
            var moved = _feeds is [var only] ? only.PendingMoveNext! : await Task.WhenAny(_feeds.Select(other => other.PendingMoveNext!))
                .AnyContext();
            var feed = _feeds.Find(other => other.PendingMoveNext == moved)!;
            Key = feed.Key;
            var hasPage = await AwaitPageAsync(moved).AnyContext();
            if (IsOutdated) return null;

            // Move the sequence to the end of the list, so that a busy one cannot starve the others.
            _feeds.Remove(feed);
            feed.PendingMoveNext = null;
            if (hasPage)
            {
                _feeds.Add(feed);
                var page = feed.Pages.Current;
                if (ReadsAheadOf?.Invoke(page) == true) feed.PendingMoveNext = feed.Pages.MoveNextAsync().AsTask();
                return page;
            }

            await feed.Pages.DisposeAsync().AnyContext();
        }

        return null;
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.SignalAsync().AnyContext();
        foreach (var feed in _feeds)
        {
            if (feed.PendingMoveNext is Task moving) await moving.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            await feed.Pages.DisposeAsync().AnyContext();
        }

        _ended.Dispose();
    }

    private async Task<bool> AwaitPageAsync(Task<bool> moving)
    {
        try
        {
            return await moving.AnyContext();
        }
        catch (Exception e) when (e is StaleRouteException || (e is OperationCanceledException && outdated.IsCancellationRequested))
        {
            caller.ThrowIfCancellationRequested();
            IsOutdated = true;
            return false;
        }
    }

    private sealed record Feed(int Key, IAsyncEnumerator<T> Pages)
    {
        public Task<bool>? PendingMoveNext { get; set; }
    }
}
