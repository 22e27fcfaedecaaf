using System.Collections.Concurrent;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Runs a projection for one range of slices (hash partitions of the persistence IDs). It claims the range's offsets, runs a live query
/// from them, and passes the events to the handler through a <see cref="BatchRunner"/>. After any error, it backs off and restarts from the
/// stored offsets, so it never misses an event.
/// </summary>
internal sealed class ProjectionWorker(ProjectionSettings projection, string offsetPrefix, SliceRange slices)
{
    /// <summary>Each page costs a read of the registration, so a worker that is behind reads several small batches at once.</summary>
    private const int MinPageEvents = 256;

    private static readonly TimeSpan s_minBackoff = TimeSpan.FromMilliseconds(200);

    private readonly Backoff _backoff = new(s_minBackoff, projection.MaxBackoff);
    private readonly LostOffsets _lostOffsets = new(projection.Journal);

    /// <summary>The offsets of the events that an operator has chosen to skip, by cluster name.</summary>
    private readonly ConcurrentDictionary<string, IReadOnlyList<long>> _skipped = [];

    /// <summary>The UTC ticks of the oldest unhandled event, or of the last start or failure. Zero if the worker has caught up.</summary>
    private long _behindSince = Scheduler.UtcNow.Ticks;

    private MonotonicTimestamp _progressedAt = MonotonicTimestamp.Now;
    private volatile bool _hasCaughtUp;

    /// <summary>The events that the handler is processing, for error messages.</summary>
    private List<FoundEvent> _batch = [];

    /// <summary>The positions below which a batch is a replay.</summary>
    private List<JournalPosition> _replayMark = [];

    /// <summary>Whether the worker must discard the events that it has read, because its client has detected a rollback.</summary>
    public Func<bool> MustRestart { get; init; } = () => false;

    /// <summary>The worker's last failure, or null if it has made progress since.</summary>
    public ProjectionProblem? Problem { get; private set; }

    /// <summary>False until the first read has shown how far behind the worker is.</summary>
    public bool KnowsLag { get; private set; }

    public TimeSpan Lag
    {
        get
        {
            var since = Volatile.Read(ref _behindSince);
            return since == 0 ? TimeSpan.Zero : new(Math.Max(0, Scheduler.UtcNow.Ticks - since));
        }
    }

    /// <summary>Whether the worker is still making progress through the backlog that existed when it started, as in a rebuild.</summary>
    public bool IsCatchingUp => !_hasCaughtUp && Problem is null && _progressedAt.Elapsed <= projection.MaxLag;

    private BatchRunner Runner => field ??= new(projection, slices) { TimedOut = Report };

    /// <summary>Handles events until it is stopped.</summary>
    /// <param name="stop">Stops the worker after the current batch.</param>
    /// <param name="abort">Also cancels the current batch. <paramref name="stop"/> must be cancelled with it.</param>
    public async Task RunAsync(CancellationToken stop, CancellationToken abort)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                _batch = [];

                // If an event is erased while it is in a running batch, the erasure leaves a marker in the projection's registration. This
                // restart discards that batch, so the event is missed, and its marker becomes a defect that is reported to the operator.
                await Runner.Running.ResolveMarkersAsync(isDropping: true, abort).AnyContext();
                await WorkAsync(stop, abort).AnyContext();
            }
            catch (Exception e)
            {
                // The handler can throw anything.
                if (stop.IsCancellationRequested) break;
                StartLag();
                if (e is not WorkerReplacedException) Report(e);
            }

            await _backoff.PauseAsync(stop).AnyContext();
        }

        // Use a new token, because an aborted batch has cancelled both of the others.
        using var timeout = new CancellationTokenSource(projection.Store.Leases.LeaveTimeout, Scheduler.Time);
        await Runner.Running.ResolveMarkersAsync(isDropping: true, timeout.Token).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static string Describe(FoundEvent found) =>
        (found.IsErasureNotice ? "the erasure" : FormattableString.Invariant($"event {found.Event.SequenceNr}"))
        + $" of '{found.PersistenceId}', at the offset {found.OffsetText}";

    private void Report(Exception error)
    {
        var subject = _batch switch
        {
            [] => $"The worker for the slices {slices} fails",
            [var only] => $"It fails for {Describe(only)}",
            _ => $"It fails for {_batch.Count} events from {Describe(_batch[0])}",
        };
        var problem = ProjectionProblem.From(subject, error);
        var storedSubject = _batch is [var first, ..] ? FormattableString.Invariant($"It fails from the offset {first.Offset}") : subject;

        // The stored text must not contain event data, which an erasure would not remove. Only a cluster error outside a batch is safe to
        // store in full.
        Problem = _batch.Count == 0 && error is QuorumException
            ? problem
            : problem with { StoredText = $"{storedSubject}: {error.GetType().Name}. See the application's log." };
        projection.Failed?.Invoke(Problem);
    }

    private async Task WorkAsync(CancellationToken stop, CancellationToken abort)
    {
        // Do not cancel the claim on stop. An abandoned claim could still be applied later, and would then take the offsets away from this
        // worker's successor.
        var stored = await WorkerOffsets.ClaimAsync(projection.Store, offsetPrefix, slices, abort).AnyContext();
        IWorkerOffsets offsets = projection.Database is null
            ? stored
            : await DatabaseOffsets.ClaimAsync(projection, offsetPrefix, stored, isAccepted: false, abort).AnyContext();
        _replayMark = await new ReplayMark(projection.Store, offsetPrefix).ReadAsync(stop).AnyContext();
        try
        {
            await ReadAsync(offsets, stop, abort).AnyContext();
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested && !abort.IsCancellationRequested)
        {
            await offsets.OnIdleAsync(abort).AnyContext();
        }
    }

    private async Task ReadAsync(IWorkerOffsets offsets, CancellationToken stop, CancellationToken abort)
    {
        var queries = new MultiClusterQueries(projection.Journal, IsLive: true)
        {
            Slices = slices, ReportsCatchingUp = true, PageEvents = Math.Max(projection.BatchSize, MinPageEvents),
            ReadRetainedEvents = ReadRetainedAsync, ChangeSeen = StartLag, Wake = projection.Wake, ReadsAhead = true,
        };
        HashSet<(int Cluster, int Era)> checkedEras = [];
        try
        {
            await foreach (var page in queries.ByTagAsync(projection.Tag, offsets.Positions.Start, stop).AnyContext())
            {
                List<FoundEvent> events = [.. page];
                if (events.Count == 0)
                {
                    await offsets.OnIdleAsync(abort).AnyContext();
                    OnCaughtUp();
                }

                // After a takeover from several workers, the slices have different offsets, and each slice skips the events up to its own.
                // If a restore has lost such an offset, new events could be skipped. So validate the offsets at the first event of each
                // cluster and era (the offsets between two restores, identified by a marker within the offset).
                foreach (var found in offsets.Positions.Count > 1 ? events : [])
                {
                    if (checkedEras.Add((found.ClusterIndex, Epoch.GetMarker(found.Offset)))
                        && await _lostOffsets.FindAsync(offsets.Positions, found.ClusterIndex, stop).AnyContext() is { } loss)
                        throw new UnknownOffsetException(loss.Message, loss.Offset, resumeOffset: 0) { Cluster = found.ClusterIndex };
                }

                await HandleAsync(offsets, events, stop, abort).AnyContext();
            }
        }
        catch (UnknownOffsetException unknown) when (_batch.Count == 0)
        {
            // The query's own offset is lost, but it can be ahead of the stored offsets. Only a lost stored offset needs an operator.
            // Otherwise the worker simply restarts from the stored offsets.
            if (projection.ContinuesAfterRestore)
                await _lostOffsets.RewindAsync(offsets, unknown.Cluster, isKnownRestore: true, stop).AnyContext();
            if (await _lostOffsets.FindAsync(offsets.Positions, unknown.Cluster, stop).AnyContext() is { } loss)
                throw new QuorumException(QuorumError.Refused, projection.Advice.UnknownOffsets, loss);

            // A restart cannot help if the offsets name more clusters than the journal has.
            if (offsets.Positions.Start.Offsets.Length > projection.Journal.Topology!.Clusters.Length) throw;
        }
    }

    /// <summary>The lag starts before the new events are read, because the query retries a failing read without reporting it.</summary>
    private void StartLag() => Interlocked.CompareExchange(ref _behindSince, Scheduler.UtcNow.Ticks, 0);

    private void OnCaughtUp()
    {
        Volatile.Write(ref _behindSince, 0);
        _hasCaughtUp = true;
        KnowsLag = true;
        Problem = null;
    }

    private async Task HandleAsync(IWorkerOffsets offsets, List<FoundEvent> events, CancellationToken stop, CancellationToken abort)
    {
        for (var done = 0; done < events.Count;)
        {
            stop.ThrowIfCancellationRequested();
            if (MustRestart()) throw new WorkerReplacedException();

            // A notice is a batch by itself, and a batch is either a replay or not.
            var first = events[done];
            var isReplay = _replayMark.HavePassed(first);
            var others = events.Skip(done + 1).Take(first.IsErasureNotice ? 0 : Runner.Size - 1);
            List<FoundEvent> next =
                [first, .. others.TakeWhile(found => !found.IsErasureNotice && _replayMark.HavePassed(found) == isReplay)];
            Volatile.Write(ref _behindSince, Math.Clamp(next[0].Event.Timestamp, 1, Scheduler.UtcNow.Ticks));
            KnowsLag = true;

            // With several positions, the query starts at the lowest, so an earlier worker may have handled an event.
            _batch = next.FindAll(found => !(offsets.Positions.Count > 1 && offsets.Positions.HavePassed(found)) && !IsSkipped(found));
            var reached = next[^1].Position ?? JournalPosition.After(next[^1].Offset);
            var positions = offsets.Positions.ConvertAll(position => position.RaiseTo(reached));
            if (!await Runner.TryRunAsync(_batch, isReplay, offsets, positions, abort).AnyContext()) continue;
            done += next.Count;
            _batch = [];
            await Runner.Running.ResolveMarkersAsync(isDropping: false, abort).AnyContext();
            Problem = null;
            _backoff.Reset();
            _progressedAt.SetToNow();
        }
    }

    private bool IsSkipped(FoundEvent found) =>
        _skipped.TryGetValue(projection.Journal.Topology!.Clusters[found.ClusterIndex].Name, out var offsets)
        && offsets.Contains(found.Offset);

    /// <summary>Checks that the projection may still run, and returns the deleted events and notices that are retained for it.</summary>
    /// <remarks>
    /// This check keeps imported events from reaching a projection that the import has stopped: the import marks the registration before it
    /// stores any events, and the query calls this method after it has read each page.
    /// </remarks>
    private async Task<List<FoundEvent>> ReadRetainedAsync(JournalClusterClient cluster, long after, long last, CancellationToken stop)
    {
        var reader = new StoreReader(cluster.Store, waitsForQuorum: true);
        var registration = await ProjectionRegistration.ReadAsync(cluster, reader, projection.Name, stop).AnyContext();
        if (registration.HasResumeRequest || registration.HasOtherQueryThan(projection.Tag)
            || projection.Advice.DescribeStop(registration) is not null)
            throw new WorkerReplacedException();
        _skipped[cluster.Name] = registration.Skipped;
        if (registration.Counters.KeptBytes == 0) return [];
        return await new RetainedEvents(cluster, projection.Name).ReadAsync(reader, slices, after, last, stop).AnyContext();
    }
}
