using System.Runtime.CompilerServices;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;

namespace ActorQuorum.Node;

/// <summary>
/// Implements key watches for an embedded node: reads a watch of the node's <see cref="WatchHub"/> as an asynchronous sequence with one
/// item per revision, and loads large values from disk within the clients' memory budget.
/// </summary>
internal static class StoreWatch
{
    private const int MaxChanges = 1000;
    private const long MaxBytes = 1 << 20;
    private static readonly TimeSpan s_memoryRetryDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>Streams the changes. A request without a start revision begins after <paramref name="currentRevision"/>.</summary>
    public static async IAsyncEnumerable<StoreChanges> ReadAsync(
        WatchHub hub, StoreWatchRequest request, long currentRevision, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var signal = new ChangeSignal();
        var options = new WatchOptions(request.Keys) { SkipsCreates = request.WaiterPrefix is not null };
        using var watch = hub.Open(options, request.FromRevision, signal.Set, currentRevision, request.WaiterPrefix);
        var changes = new List<KeyVersion>();
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var state = await watch.ReadAsync(changes, new(MaxChanges, MaxBytes), new(null, cancellationToken)).AsTask().AnyContext();
            if (state == WatchState.Compacted) throw CompactedError(watch);
            if (state == WatchState.Closed)
                throw new QuorumException(QuorumError.Stopped, "the node has stopped; resume the watch on another node");
            for (var first = 0; first < changes.Count;)
            {
                var end = first + 1;
                while (end < changes.Count && changes[end].ModRevision == changes[first].ModRevision) end++;
                if (await TryLoadAsync(hub, changes[first..end], watch, cancellationToken).AnyContext() is not { } loaded)
                {
                    // The values of this revision were compacted in the meantime. Rewind the watch to it, so that the next read reports the
                    // compaction.
                    (watch.NextRevision, state) = (changes[first].ModRevision, WatchState.Behind);
                    break;
                }

                yield return loaded;
                first = end;
            }

            changes.Clear();
            if (state == WatchState.UpToDate && watch.TryWait()) await signal.WaitAsync(cancellationToken).AnyContext();
        }
    }

    /// <summary>Reads the values of one revision. Returns null if they have been compacted in the meantime.</summary>
    /// <exception cref="QuorumException">
    /// The values can never fit into memory, for example because the revision deleted the whole store.
    /// </exception>
    private static async Task<StoreChanges?> TryLoadAsync(
        WatchHub hub, List<KeyVersion> changes, Watch watch, CancellationToken cancellationToken)
    {
        var sizeBytes = 0L;
        foreach (var change in changes) sizeBytes += (change.Reference?.Length ?? 0L) + (watch.GetPrevious(change)?.Reference?.Length ?? 0);
        if (sizeBytes > hub.MaxLoadedBytes)
        {
            throw new QuorumException(
                QuorumError.TooLarge,
                $"the changes of revision {changes[0].ModRevision} have {sizeBytes} bytes of values, but this member has memory for "
                + $"{hub.MaxLoadedBytes}; read the keys again and watch from that read's revision, and delete fewer keys at a time");
        }

        // A watch must not skip changes, so it waits for memory instead of failing. Reserve at most a quarter of the limit, because a
        // larger reservation might never be granted.
        var reservedBytes = sizeBytes > MemoryBudget.SmallBytes ? Math.Min(sizeBytes, hub.Memory.LimitBytes / 4) : 0;
        while (reservedBytes > 0 && !hub.Memory.TryReserveRequest(reservedBytes))
            await Task.Delay(s_memoryRetryDelay, ThreadedTime.Instance, cancellationToken).ConfigureAwait(false);
        try
        {
            return await hub.Reader.RunAsync((changes, watch), Load, new(null, cancellationToken)).ConfigureAwait(false);
        }
        catch (ValueUnavailableException failure)
        {
            return failure.Problem == ValueProblem.Deleted
                ? null
                : throw new QuorumException(QuorumError.Refused, Rejection.ValueLost.Error);
        }
        finally
        {
            if (reservedBytes > 0) hub.Memory.Return(reservedBytes);
        }
    }

    /// <summary>
    /// Converts one revision's changes. It stops early when a value is not cached, and the reader then repeats the call on a thread that
    /// may read the disk.
    /// </summary>
    private static StoreChanges Load((List<KeyVersion> Changes, Watch Watch) revision) =>
        new(
            revision.Changes[0].ModRevision,
            [.. revision.Changes.TakeWhile(_ => !DiskReads.HasMissed).Select(change => ToChange(change, revision.Watch))]);

    private static CompactedException CompactedError(Watch watch)
    {
        var compacted = watch.CompactedRevision;
        return new(
            $"cannot watch from revision {watch.NextRevision}: it has been compacted (the oldest available revision is {compacted}); "
            + "read the keys again",
            compacted);
    }

    private static StoreChange ToChange(KeyVersion change, Watch watch)
    {
        ReadMeter.Spend();
        var previous = watch.GetPrevious(change);
        return new(change.Key, change.IsLive ? ToEntry(change) : null, previous is null ? null : ToEntry(previous));
    }

    private static StoreEntry ToEntry(KeyVersion version) =>
        new(version.Key, version.Value, version.CreateRevision, version.ModRevision, version.Version) { Lease = version.Lease };
}
