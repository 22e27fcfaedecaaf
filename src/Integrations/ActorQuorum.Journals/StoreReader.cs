using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Journals;

/// <summary>The journal's helper for linearizable reads of single keys and paged ranges, and for waiting until keys change.</summary>
/// <param name="store">The store.</param>
/// <param name="waitsForQuorum">Whether to retry a read until it is cancelled while the cluster is temporarily unavailable.</param>
internal sealed class StoreReader(QuorumStore store, bool waitsForQuorum = false)
{
    /// <summary>Pages have at most 256 keys, because a node serves a read of that size without starting a thread.</summary>
    private static readonly Pager s_pager = new(MaxKeys: 256, PageBytes: 192 << 10, MaxGrowth: 8) { ReadsAhead = true };

    /// <summary>Overrides how range requests are sent. Null sends them directly to the store.</summary>
    public Func<RangeRequest, CancellationToken, Task<(RangeResponse Response, long Revision)>>? Send { get; init; }

    public async Task<(RangeResponse Response, long Revision)> RangeAsync(RangeRequest request, CancellationToken cancellationToken)
    {
        Backoff? backoff = null;
        while (true)
        {
            try
            {
                return await (Send?.Invoke(request, cancellationToken) ?? store.RangeAsync(request, cancellationToken)).AnyContext();
            }
            catch (QuorumException e) when (waitsForQuorum && e.IsTemporary)
            {
                await (backoff ??= Backoff.Patient()).DelayAsync(cancellationToken).AnyContext();
            }
        }
    }

    public async Task<(KeyValue? Entry, long Revision)> GetAsync(ByteString key, CancellationToken cancellationToken)
    {
        var (response, revision) = await RangeAsync(new() { Key = key }, cancellationToken).AnyContext();
        return (response.Kvs is [var entry] ? entry : null, revision);
    }

    public async Task<long> CountAsync(KeyInterval keys, CancellationToken cancellationToken)
    {
        var request = keys.ToRequest(0);
        request.CountOnly = true;
        return (await RangeAsync(request, cancellationToken).AnyContext()).Response.Count;
    }

    /// <summary>Returns the first key of a range, or null.</summary>
    public async Task<ByteString?> FindFirstAsync(KeyInterval keys, CancellationToken cancellationToken)
    {
        var request = keys.ToRequest(1);
        request.KeysOnly = true;
        return (await RangeAsync(request, cancellationToken).AnyContext()).Response.Kvs.FirstOrDefault()?.Key;
    }

    /// <summary>Reads the latest state of a range in pages, prefetching each page while the caller processes the previous one.</summary>
    public IAsyncEnumerable<IReadOnlyList<KeyValue>> ReadPagesAsync(
        KeyInterval keys, int firstPageKeys, CancellationToken cancellationToken) =>
        ReadPagesAsync(keys.ToRequest(firstPageKeys), cancellationToken);

    public async IAsyncEnumerable<IReadOnlyList<KeyValue>> ReadPagesAsync(
        RangeRequest first, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var pages = s_pager.ReadAsync(first, pageRequest => TryReadAsync(pageRequest, cancellationToken));
        await foreach (var page in pages.AnyContext())
            if (page.Kvs.Count > 0)
                yield return page.Kvs;
    }

    /// <summary>Waits until a key may have changed after a revision. The caller must then read again.</summary>
    public async Task WaitForChangeAsync(KeyInterval keys, long revision, CancellationToken cancellationToken)
    {
        await foreach (var _ in WatchAsync(keys, revision, cancellationToken).AnyContext()) return;
    }

    /// <summary>
    /// Returns the changes after a revision. The sequence ends without an error if the changes were compacted or are too large, or if the
    /// cluster is unavailable.
    /// </summary>
    public async IAsyncEnumerable<StoreChanges> WatchAsync(
        KeyInterval keys, long revision, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var watch = new StoreWatchRequest(keys, revision + 1);
        await using var changes = store.WatchAsync(watch, cancellationToken).GetAsyncEnumerator(cancellationToken);
        while (await MoveNextAsync(changes, cancellationToken).AnyContext()) yield return changes.Current;
    }

    private static async Task<bool> MoveNextAsync(IAsyncEnumerator<StoreChanges> changes, CancellationToken cancellationToken)
    {
        try
        {
            return await changes.MoveNextAsync().AnyContext();
        }
        catch (Exception e) when (e is CompactedException or QuorumException { Error: QuorumError.TooLarge })
        {
            return false;
        }
        catch (QuorumException e) when (e.IsTemporary && e.Error != QuorumError.Overloaded)
        {
            await Backoff.Patient().DelayAsync(cancellationToken).AnyContext();
            return false;
        }
    }

    /// <summary>Returns null if the page may be too large for the node, so that the pager retries with fewer keys.</summary>
    private async Task<RangeResponse?> TryReadAsync(RangeRequest request, CancellationToken cancellationToken)
    {
        try
        {
            return (await RangeAsync(request, cancellationToken).AnyContext()).Response;
        }
        catch (QuorumException e) when (request.Limit > 1 && e.Error is QuorumError.Refused or QuorumError.Overloaded)
        {
            return null;
        }
    }
}
