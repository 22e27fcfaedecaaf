using System.Data.Common;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Passes batches of events to a projection's handler for one <see cref="ProjectionWorker"/>, and commits the handler's writes together
/// with the new offset in one transaction.
/// </summary>
/// <remarks>
/// The batch size halves after each failure, and doubles again after eight successes. Shrinking isolates the event that causes an error. It
/// also lets a handler make progress that writes too much for one transaction, or that reads a key after writing it, which would miss the
/// uncommitted write.
/// </remarks>
internal sealed class BatchRunner(ProjectionSettings projection, SliceRange slices)
{
    private const int BatchesBeforeGrowth = 8;

    /// <summary>
    /// Logged when a batch of one event reads its own uncommitted write. This is not an error, because the batch cannot be split further.
    /// </summary>
    private const string ReadAfterWriteWarning =
        "Its handler has read a key after writing it for the same stored event. That read has missed the write.";

    /// <summary>
    /// Logged when some actor reads a key that the running batch writes. The batch is not split and repeated in that case, because the
    /// actor may be unrelated to the handler, and a repetition would duplicate the handler's external effects.
    /// </summary>
    private const string ActorReadWarning =
        "An actor has read a key that an uncommitted batch writes. If the handler reads through that actor, set BatchSize to 1.";

    /// <summary>
    /// How long a conflicting transaction is retried. Workers that contend for the same key succeed well within this time.
    /// </summary>
    private static readonly TimeSpan s_conflictRetryTimeout = TimeSpan.FromSeconds(5);

    private static readonly AsyncLocal<RunningBatch?> s_current = new();

    private readonly HashSet<string> _warnings = [];
    private int _successes;

    /// <summary>The batch whose handler is running in the current asynchronous flow, or null.</summary>
    public static RunningBatch? Current => s_current.Value;

    public RunningBatch Running { get; } = new(projection);

    public int Size { get; private set; } = projection.BatchSize;

    /// <summary>Called when a batch exceeds its time limit, because a handler that ignores its token may never return.</summary>
    public Action<TimeoutException> TimedOut { get; init; } = _ => { };

    /// <summary>Handles and commits one batch. Returns false if the caller must retry the events in smaller batches.</summary>
    /// <param name="events">The events to handle, or one erasure notice.</param>
    /// <param name="isReplay">Whether the projection had passed the events before it was rewound.</param>
    /// <param name="offsets">The worker's stored offsets.</param>
    /// <param name="positions">The positions after the events, which the commit stores.</param>
    /// <param name="abort">Cancels the batch.</param>
    public async Task<bool> TryRunAsync(
        List<FoundEvent> events, bool isReplay, IWorkerOffsets offsets, List<JournalPosition> positions, CancellationToken abort)
    {
        var isCommitted = false;
        Running.Begin(events);
        try
        {
            return isCommitted = await TryCommitAsync(events, isReplay, offsets, positions, abort).AnyContext();
        }
        finally
        {
            Running.End(isCommitted);
        }
    }

    private async Task<bool> TryCommitAsync(
        List<FoundEvent> events, bool isReplay, IWorkerOffsets offsets, List<JournalPosition> positions, CancellationToken abort)
    {
        var startedAt = MonotonicTimestamp.Now;
        var backoff = Backoff.Quick();
        var isHandled = false;
        var mustSplit = false;
        for (var attempt = 1; attempt <= 2 || startedAt.Elapsed < s_conflictRetryTimeout; attempt++)
        {
            try
            {
                isHandled = false;
                if (await offsets.TryCommitAsync(FillAsync, positions, abort).AnyContext()) return Grow();
                if (mustSplit) return Shrink(events);
            }
            catch (QuorumException e) when (isHandled && events.Count > 1 && e.Error is QuorumError.Refused or QuorumError.TooLarge)
            {
                return Shrink(events);
            }
            catch (DbException) when (isHandled)
            {
                // A deferred constraint fails only at the commit.
                Shrink(events);
                throw;
            }

            await backoff.DelayAsync(abort).AnyContext();
        }

        Shrink(events);
        throw new QuorumException(QuorumError.Refused, "a condition of the handler's transaction stays false");

        async Task<bool> FillAsync(StoreTransaction writes, DbTransaction? sql)
        {
            var call = new HandlerCall(slices, events, writes, abort) { DbTransaction = sql, IsReplay = isReplay };
            var readDetector = new PendingWriteReadDetector(writes, projection.IsInActor);
            await readDetector.ObserveAsync(projection.Store, () => HandleAsync(call)).AnyContext();
            isHandled = true;

            // IsFound means that the handler has read a key that its uncommitted transaction writes, so the read was stale. IsSuspected
            // means that an actor has made such a read, possibly for the handler.
            mustSplit = readDetector.IsFound && events.Count > 1;
            if (mustSplit) return false;
            if (readDetector.IsFound) WarnOnce(ReadAfterWriteWarning);
            if (readDetector.IsSuspected && events.Count > 1) WarnOnce(ActorReadWarning);
            return true;
        }
    }

    /// <summary>
    /// Calls the handler with a time limit. It waits for the handler even beyond that limit, because a retry beside it could reorder the
    /// handler's effects.
    /// </summary>
    private async Task HandleAsync(HandlerCall call)
    {
        if (call.Events.Count == 0) return;
        var handle = call.Events[0].IsErasureNotice ? projection.HandleErasureAsync : projection.HandleAsync;
        if (handle is null) return;
        s_current.Value = Running;
        using var limit = new CancellationTokenSource(projection.HandlerTimeout, Scheduler.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(call.Stop, limit.Token);
        using var report = limit.Token.Register(() => TimedOut(CreateTimeoutError(cause: null)));
        try
        {
            await handle(call with { Stop = stop.Token }).AnyContext();
        }
        catch (Exception e)
        {
            Shrink(call.Events);
            if (limit.IsCancellationRequested) throw CreateTimeoutError(e);
            throw;
        }
    }

    private TimeoutException CreateTimeoutError(Exception? cause) => new(
        FormattableString.Invariant($"the handler is cancelled after its HandlerTimeout of {projection.HandlerTimeout.TotalSeconds} s"),
        cause);

    private void WarnOnce(string text)
    {
        if (_warnings.Add(text)) projection.Failed?.Invoke(new(text));
    }

    /// <summary>
    /// Halves the batch size. Always returns false, which is the result of <see cref="TryRunAsync"/> for a batch that must be retried.
    /// </summary>
    private bool Shrink(IReadOnlyList<FoundEvent> failed)
    {
        Size = Math.Max(1, failed.Count / 2);
        _successes = 0;
        return false;
    }

    /// <summary>
    /// Counts a committed batch, and doubles the size after every eighth. Always returns true, the result for a committed batch.
    /// </summary>
    private bool Grow()
    {
        if (++_successes % BatchesBeforeGrowth == 0) Size = Math.Min(2 * Size, projection.BatchSize);
        return true;
    }
}
