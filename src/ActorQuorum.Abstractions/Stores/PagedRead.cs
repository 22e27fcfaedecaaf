using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>Reads a range at one revision, in pages whose length follows the size of the values.</summary>
internal static class PagedRead
{
    private const int FirstPageKeys = 64;
    private const int MaxPageKeys = 1000;
    private const int PageBytes = 1 << 20;
    private const int MaxGrowth = 4;

    public static async IAsyncEnumerable<StorePage> ReadAsync(
        QuorumStore store, KeyInterval keys, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var request = new RangeRequest
        {
            Key = UnsafeByteOperations.UnsafeWrap(keys.Start), RangeEnd = UnsafeByteOperations.UnsafeWrap(keys.RangeEnd),
            Limit = FirstPageKeys,
        };
        while (true)
        {
            var (page, revision) = await ReadPageAsync(store, request, cancellationToken).AnyContext();
            if (request.Revision == 0) request.Revision = revision;
            yield return page.ToPage(request.Revision);
            if (!page.More) yield break;
            var largestBytes = page.Kvs.Max(entry => entry.Key.Length + entry.Value.Length);
            request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key.Span, 0]);
            request.Limit = Math.Clamp(PageBytes / largestBytes, 1, Math.Min(MaxPageKeys, MaxGrowth * request.Limit));
        }
    }

    private static async Task<(RangeResponse Page, long Revision)> ReadPageAsync(
        QuorumStore store, RangeRequest request, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await store.RangeAsync(request, cancellationToken).AnyContext();
            }
            catch (QuorumException e) when (e.Message.StartsWith(EtcdErrors.Compacted, StringComparison.Ordinal))
            {
                throw new CompactedException(
                    $"revision {request.Revision} was compacted while its keys were read; read them again", request.Revision + 1);
            }
            catch (QuorumException e) when (request.Limit > 1 && e is { Error: QuorumError.Refused, Cause: FailureCause.Other })
            {
                // If large values follow small ones, the page can exceed the node's memory for responses.
                request.Limit = Math.Max(1, request.Limit / MaxGrowth);
            }
        }
    }
}
