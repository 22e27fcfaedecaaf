using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Stores;

/// <summary>
/// The list-and-watch pattern, as in a Kubernetes informer: reads a range at one revision, returns it as a snapshot, and then watches from
/// the next revision. It implements <see cref="QuorumStore.ListAndWatchAsync"/>, and also feeds local copies and the monitors of held keys.
/// </summary>
internal sealed class ListAndWatch(QuorumStore store, KeyInterval keys)
{
    public WatchKind Kind { get; init; }

    /// <summary>The consistency of the snapshot. A stale snapshot loses nothing, because the watch delivers all later changes.</summary>
    public Consistency Consistency { get; init; } = Consistency.Linearizable;

    /// <summary>Whether to start over even after a rejection, for background work that has no caller to report it to.</summary>
    public bool RetriesRejections { get; init; }

    /// <summary>Returns a snapshot and the later changes, and starts over with a new snapshot after each interruption.</summary>
    public async IAsyncEnumerable<StoreChanges> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var backoff = Backoff.Patient();
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var hasListed = false;
            var stream = ReadOnceAsync(() => WholeRangeRead.ReadAsync(store, keys, Consistency, cancellationToken), cancellationToken)
                .GetAsyncEnumerator(cancellationToken);
            try
            {
                while (await TryMoveNextAsync(stream, hasListed, cancellationToken).AnyContext())
                {
                    if (hasListed) backoff.Reset();
                    hasListed = true;
                    yield return stream.Current;
                }
            }
            finally
            {
                await stream.DisposeAsync().AnyContext();
            }

            await backoff.PauseAsync(cancellationToken).AnyContext();
        }
    }

    /// <summary>
    /// Returns one snapshot and the later changes. The sequence is cancelled when the client's cluster is restored or replaced, even if
    /// that happens before the watch has begun, because the snapshot's revision means nothing in the new cluster.
    /// </summary>
    public async IAsyncEnumerable<StoreChanges> ReadOnceAsync(
        Func<Task<StorePage>> list, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var clusterChanged = store.Gateway.Epoch?.Ended ?? CancellationToken.None;
        var snapshot = ToSnapshot(await list().AnyContext());
        var nextRevision = snapshot.Revision + 1;
        yield return snapshot;

        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, clusterChanged);
        var watch = new StoreWatchRequest(keys, nextRevision) { Kind = Kind };
        await foreach (var changes in store.WatchAsync(watch, ended.Token).AnyContext()) yield return changes;
    }

    private static StoreChanges ToSnapshot(StorePage page) =>
        new(page.Revision, [.. page.Entries.Select(entry => new StoreChange(entry.Key, entry, Previous: null))]) { IsSnapshot = true };

    /// <summary>Returns false if the stream was interrupted and must start over.</summary>
    private async ValueTask<bool> TryMoveNextAsync(IAsyncEnumerator<StoreChanges> stream, bool isWatching, CancellationToken stop)
    {
        try
        {
            return await stream.MoveNextAsync().AnyContext();
        }
        catch (Exception e) when (e is CompactedException || (e is OperationCanceledException && !stop.IsCancellationRequested))
        {
            return false;
        }
        catch (QuorumException e) when (RetriesRejections || e.IsTemporary)
        {
            return false;
        }
        catch (QuorumException e) when (isWatching && e.Error is QuorumError.Stopped or QuorumError.TooLarge)
        {
            // An embedded node also ends its watches when it reloads its data, or when one revision does not fit into its memory. If the
            // node has really stopped, the next read fails.
            return false;
        }
    }
}
