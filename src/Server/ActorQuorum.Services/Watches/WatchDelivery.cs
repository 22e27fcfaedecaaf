using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Server.Calls;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.Server.Watches;

/// <summary>
/// Reads the next batch of events for a watch of a <see cref="WatchStream"/>, and sends it by the cheapest method that applies.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>A watch that keeps up reads its few changes inline.</item>
/// <item>A longer batch comes from <see cref="SharedBatches"/>, which reads and encodes it once for all similar watches.</item>
/// <item>If no shared batch is available, for example for lack of memory, the watch reads separately, and <see cref="EventSender"/> loads
/// one piece at a time.</item>
/// </list>
/// </remarks>
internal sealed class WatchDelivery(
    WatchHub hub, SharedBatches batches, EventSender sender, WatchOutput output, TimeProvider time, ReadSchedulingOptions scheduling)
{
    private const int MaxRetainedChanges = 64;

    private readonly List<KeyVersion> _changes = [];

    /// <summary>Creates the header of a response with events up to a revision.</summary>
    public required Func<long, ResponseHeaderValue> Header { get; init; }

    /// <inheritdoc cref="WatchStream.CheckAccess"/>
    public Action<StreamWatch>? CheckAccess { get; init; }

    /// <summary>Sends one batch, and returns the state of the watch after it.</summary>
    public async ValueTask<WatchState> SendNextAsync(StreamWatch watch)
    {
        var next = watch.Changes.NextRevision;
        var isFarBehind = hub.Source.History.Revision - next > StreamWatch.MaxChanges;
        try
        {
            // Skip the inline attempt if the batch is known to be long, because a failed attempt wastes up to a millisecond of a shared
            // thread.
            var isLong = isFarBehind || watch.IsCatchingUp || batches.Has(hub, watch, isJson: output.Gateway is not null);
            var state = !isLong && watch.TryReadInline(_changes) is { } read
                ? await SendListedAsync(watch, next, read)
                : await SendLongAsync(watch, isFarBehind);
            if (state != WatchState.UpToDate) return state;
            watch.IsLive = true;
            watch.Hold?.Dispose();
            watch.Hold = null;
            return state;
        }
        finally
        {
            ClearChanges();
        }
    }

    private async ValueTask<WatchState> SendLongAsync(StreamWatch watch, bool isFarBehind)
    {
        var next = watch.Changes.NextRevision;

        // The watch was keeping up (IsLive) and is not far behind, so it has met a large revision. Take a hold, which delays MVCC
        // compaction, so that the watch is not canceled while it catches up.
        if (watch.IsLive && !isFarBehind)
        {
            watch.IsLive = false;
            watch.Hold = hub.Holds.Begin(next - 1, time);
        }

        // A watch that is far behind has many batches to read. Declare a cost (Steps) above the limit for short reads, so that the
        // scheduler does not let it delay short requests.
        var readScheduling = scheduling with { Steps = isFarBehind ? ReadScheduler.ShortSteps + 1 : 0 };

        // Stop if the watch is closed or compacted. Otherwise try a shared batch, and fall back to reading separately.
        return watch.Changes.GetTerminalState() ?? await TrySendSharedAsync(watch, readScheduling)
            ?? await SendListedAsync(watch, next, await watch.ReadBatchAsync(_changes, readScheduling));
    }

    /// <summary>Returns null if there is no shared batch.</summary>
    private async ValueTask<WatchState?> TrySendSharedAsync(StreamWatch watch, ReadSchedulingOptions readScheduling)
    {
        watch.IsCatchingUp = false;
        using var handle = batches.Join(hub, watch, isJson: output.Gateway is not null, readScheduling);

        // Flush first, so that the events of the stream's other watches do not wait for this read.
        if (!handle.Batch.IsCompleted) await output.FlushAsync();
        if (await handle.Batch.WaitAsync(scheduling.CancellationToken) is not { } batch) return null;
        if (watch.Changes.GetTerminalState() is { } end) return end;
        CheckAccess?.Invoke(watch);
        watch.Changes.NextRevision = batch.Next;
        watch.IsCatchingUp = batch.State == WatchState.Behind;
        for (var at = 0; at < batch.Responses.Count; at++)
        {
            watch.IsQuiet = false;
            var head = new EncodedWatchResponse(Header(batch.Next - 1), watch.Id) { IsFragment = at < batch.Responses.Count - 1 };
            await output.SendAsync(head, batch.Responses[at]);
        }

        return batch.State;
    }

    /// <summary>Sends the changes that the watch has just read, beginning at the revision <paramref name="first"/>.</summary>
    private async ValueTask<WatchState> SendListedAsync(StreamWatch watch, long first, WatchState state)
    {
        if (state is WatchState.Closed or WatchState.Compacted) return state;
        CheckAccess?.Invoke(watch);
        if (_changes.Count == 0) return state;

        // A full list (MaxListed changes) means a single very large revision. Its changes are read while they are sent, possibly from disk,
        // so send them on a thread that may block.
        var sending = _changes.Count < StreamWatch.MaxListed ? SendAsync(watch) : SendOnThreadAsync(watch);
        if (await sending) return state;

        // Nothing was sent, because memory is short or the events were compacted. Rewind the watch, so that it reads them again.
        watch.Changes.NextRevision = first;
        ClearChanges();
        await sender.WaitForMemoryAsync();
        return WatchState.Behind;
    }

    private ValueTask<bool> SendOnThreadAsync(StreamWatch watch) => new(hub.Reader.RunBlockingAsync(() => SendAsync(watch).AsTask()));

    private ValueTask<bool> SendAsync(StreamWatch watch)
    {
        watch.IsQuiet = false;
        return sender.SendAsync(watch, Header(watch.Changes.NextRevision - 1), watch.GetEvents(_changes));
    }

    /// <summary>Drops the references to the versions that were read, so that they can be garbage collected.</summary>
    private void ClearChanges()
    {
        _changes.Clear();
        if (_changes.Capacity > MaxRetainedChanges) _changes.Capacity = 0;
    }
}
