using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Stores;

/// <summary>
/// Reads a range in pages, for <see cref="QuorumStore.ReadPagesAsync"/> and <see cref="WholeRangeRead"/>. The first page fixes the revision
/// and all later pages are read at that revision, so that together they form a consistent snapshot of the range.
/// </summary>
internal static class PagedRead
{
    public const int SmallPageKeys = 64;
    public const int MaxPageKeys = 1000;

    private static readonly Pager s_pager = new(MaxPageKeys, PageBytes: 1 << 20);

    public static async IAsyncEnumerable<StorePage> ReadAsync(
        QuorumStore store, KeyInterval keys, int firstPageKeys, Consistency consistency,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var request = keys.ToRequest(firstPageKeys);
        ClusterEpoch? epoch = null;
        var pages = s_pager.ReadAsync(request, next => TryReadAsync(store, next, consistency, cancellationToken));
        await foreach (var page in pages.AnyContext())
        {
            epoch ??= store.Gateway.Epoch;
            if (epoch is { HasEnded: true }) throw ClusterEpoch.CreateError(request.Revision);
            yield return page.ToPage(request.Revision);
        }
    }

    private static async Task<RangeResponse?> TryReadAsync(
        QuorumStore store, RangeRequest request, Consistency consistency, CancellationToken cancellationToken)
    {
        try
        {
            var (page, revision) = await store.ReadAsync(request, consistency, cancellationToken).AnyContext();
            if (request.Revision == 0) request.Revision = revision;
            return page;
        }
        catch (QuorumException e) when (e.Code == ErrorCode.Compacted)
        {
            throw new CompactedException(
                $"revision {request.Revision} was compacted while its keys were read; read them again", request.Revision + 1);
        }
        catch (QuorumException e) when (request.Limit > 1 && e is { Error: QuorumError.Refused, Cause: FailureCause.Other })
        {
            // The page may be too large for the node. Returning null makes the pager retry with fewer keys.
            return null;
        }
    }
}
