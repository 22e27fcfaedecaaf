using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Journals;

/// <summary>Reads keys linearizably, one at a time or in pages.</summary>
/// <param name="store">The store.</param>
/// <param name="waitsForQuorum">Whether a read is repeated until it is cancelled while the cluster cannot answer.</param>
internal sealed class StoreReader(QuorumStore store, bool waitsForQuorum = false)
{
    /// <summary>A node answers a read of up to this many keys without starting a thread.</summary>
    private const int MaxPageKeys = 256;

    /// <summary>The number of keys in a page follows the size of the values, to aim at this size.</summary>
    private const int PageBytes = 192 << 10;

    private const int MaxPageGrowth = 8;

    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(200);

    public static RangeRequest Request(KeyInterval keys, int limit) =>
        new() { Key = Txn.Wrap(keys.Start), RangeEnd = Txn.Wrap(keys.RangeEnd), Limit = limit };

    public static bool IsTemporary(QuorumException failure) =>
        failure.Error is QuorumError.NoLeader or QuorumError.TimedOut or QuorumError.LeaderUnreachable or QuorumError.Overloaded;

    public async Task<(RangeResponse Response, long Revision)> RangeAsync(RangeRequest request, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await store.RangeAsync(request, cancellationToken).AnyContext();
            }
            catch (QuorumException e) when (waitsForQuorum && IsTemporary(e))
            {
                await Task.Delay(s_retryPause, Scheduler.Time, cancellationToken).AnyContext();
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
        var request = Request(keys, 0);
        request.CountOnly = true;
        return (await RangeAsync(request, cancellationToken).AnyContext()).Response.Count;
    }

    /// <summary>Returns the first key of a range, or null.</summary>
    public async Task<ByteString?> FindFirstAsync(KeyInterval keys, CancellationToken cancellationToken)
    {
        var request = Request(keys, 1);
        request.KeysOnly = true;
        return (await RangeAsync(request, cancellationToken).AnyContext()).Response.Kvs.FirstOrDefault()?.Key;
    }

    /// <summary>Reads the newest state of a range in pages. Each page is requested while the caller handles the previous one.</summary>
    public async IAsyncEnumerable<IReadOnlyList<KeyValue>> ReadPagesAsync(
        KeyInterval keys, int firstPageKeys, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var pending = ReadPageAsync(keys, firstPageKeys, cancellationToken);
        while (pending is not null)
        {
            var page = await pending.AnyContext();
            if (page.Kvs.Count == 0) yield break;
            pending = null;
            if (page.More)
            {
                var averageBytes = page.Kvs.Sum(entry => (long)entry.Key.Length + entry.Value.Length) / page.Kvs.Count;
                var limit = (int)Math.Clamp(PageBytes / averageBytes, 1, Math.Min(MaxPageKeys, page.Kvs.Count * MaxPageGrowth));
                pending = ReadPageAsync(keys with { Start = PersistenceKeys.After(page.Kvs[^1].Key).Memory }, limit, cancellationToken);

                // The caller may stop before it needs this page.
                _ = ObserveAsync(pending);
            }

            yield return page.Kvs;
        }
    }

    /// <summary>Waits until a key may have changed after a revision. The caller must then read again.</summary>
    public async Task WaitForChangeAsync(KeyInterval keys, long revision, CancellationToken cancellationToken)
    {
        await foreach (var _ in WatchAsync(keys, revision, cancellationToken).AnyContext()) return;
    }

    /// <summary>Returns the changes after a revision. The sequence ends if changes were compacted or the cluster cannot answer.</summary>
    public async IAsyncEnumerable<StoreChanges> WatchAsync(
        KeyInterval keys, long revision, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using var changes = store.WatchAsync(keys, revision + 1, cancellationToken).GetAsyncEnumerator(cancellationToken);
        while (await MoveNextAsync(changes, cancellationToken).AnyContext()) yield return changes.Current;
    }

    private static async Task ObserveAsync(Task task) => await task.AnyContext(ConfigureAwaitOptions.SuppressThrowing);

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
        catch (QuorumException e) when (IsTemporary(e) && e.Error != QuorumError.Overloaded)
        {
            await Task.Delay(s_retryPause, Scheduler.Time, cancellationToken).AnyContext();
            return false;
        }
    }

    private async Task<RangeResponse> ReadPageAsync(KeyInterval keys, int limit, CancellationToken cancellationToken)
    {
        try
        {
            return (await RangeAsync(Request(keys, limit), cancellationToken).AnyContext()).Response;
        }
        catch (QuorumException e) when (limit > 1 && e.Error is QuorumError.Refused or QuorumError.Overloaded)
        {
            // If large values follow small ones, the page can exceed the node's memory budget for responses.
            return (await RangeAsync(Request(keys, 1), cancellationToken).AnyContext()).Response;
        }
    }
}
