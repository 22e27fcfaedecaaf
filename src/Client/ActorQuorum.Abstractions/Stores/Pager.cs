using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>
/// Reads a key range page by page, with an adaptive page size. etcd's API limits only the number of keys in a response, so the pager
/// derives each page's key limit from the largest entry of the previous page.
/// </summary>
/// <param name="MaxKeys">The maximum number of keys in a page.</param>
/// <param name="PageBytes">The target size of a page in bytes.</param>
/// <param name="MaxGrowth">The maximum factor by which the key limit grows from one page to the next.</param>
internal sealed record Pager(int MaxKeys, int PageBytes, int MaxGrowth = 4)
{
    private const int MaxKeysAfterRejection = 8;

    /// <summary>Whether each page is requested while the caller handles the previous one.</summary>
    public bool ReadsAhead { get; init; }

    /// <summary>Returns the pages of a range, in key order.</summary>
    /// <param name="request">The range, and the key limit of the first page. The pager modifies the request for each later page.</param>
    /// <param name="tryRead">
    /// Reads one page. It returns null to retry with fewer keys if the node rejects the page as too large, which can happen when large
    /// values follow small ones. It must not return null when the limit is one key.
    /// </param>
    public async IAsyncEnumerable<RangeResponse> ReadAsync(RangeRequest request, Func<RangeRequest, Task<RangeResponse?>> tryRead)
    {
        var page = await ReadPageAsync(request, tryRead).AnyContext();
        while (page.More && page.Kvs.Count > 0)
        {
            var largestBytes = page.Kvs.Max(entry => entry.Key.Length + entry.Value.Length);
            request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key.Span, 0]);
            request.Limit = Math.Clamp(PageBytes / largestBytes, 1, Math.Min(MaxKeys, MaxGrowth * request.Limit));
            var next = ReadsAhead ? ReadPageAsync(request, tryRead) : null;

            // Observe any exception, because the caller may stop before it awaits the prefetched page.
            if (next is not null) _ = ObserveAsync(next);
            yield return page;
            page = await (next ?? ReadPageAsync(request, tryRead)).AnyContext();
        }

        yield return page;
    }

    private static async Task<RangeResponse> ReadPageAsync(RangeRequest request, Func<RangeRequest, Task<RangeResponse?>> tryRead)
    {
        while (true)
        {
            if (await tryRead(request).AnyContext() is { } page) return page;
            request.Limit = Math.Clamp(request.Limit / 4, 1, MaxKeysAfterRejection);
        }
    }

    private static async Task ObserveAsync(Task task) => await task.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
}
