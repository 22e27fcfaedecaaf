using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>Reads a range in pages whose length follows the size of the values. etcd's API limits only the number of keys.</summary>
/// <param name="MaxKeys">The most keys of a page.</param>
/// <param name="PageBytes">The size that a page should have.</param>
/// <param name="MaxGrowth">How many times more keys a page may have than the previous one.</param>
internal sealed record Pager(int MaxKeys, int PageBytes, int MaxGrowth = 4)
{
    private const int MaxKeysAfterRefusal = 8;

    /// <summary>Whether each page is requested while the caller handles the previous one.</summary>
    public bool ReadsAhead { get; init; }

    /// <param name="request">The range, and the length of the first page. The pager changes it for each further page.</param>
    /// <param name="tryRead">
    /// Reads one page. If large values follow small ones, a page can be too large for a node. It then returns null to get a shorter one,
    /// unless the limit is one key.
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

            // The caller may stop before it needs that page.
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
            request.Limit = Math.Clamp(request.Limit / 4, 1, MaxKeysAfterRefusal);
        }
    }

    private static async Task ObserveAsync(Task task) => await task.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
}
