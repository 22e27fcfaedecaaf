using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>Projects the events of some slices. After any error it begins again from its stored offsets, so it misses no event.</summary>
internal sealed class ProjectionWorker(ProjectionPlan plan, SliceRange slices)
{
    private readonly Backoff _pauses = new(plan.MinBackoff, plan.MaxBackoff);

    /// <summary>In UTC ticks: the time of the oldest unhandled event, or of a start or failure. Zero if caught up.</summary>
    private long _behindSince = Scheduler.UtcNow.Ticks;

    /// <summary>Why the worker has not made progress since it last failed, or null.</summary>
    public Exception? Problem { get; private set; }

    public TimeSpan Lag =>
        Volatile.Read(ref _behindSince) is not 0 and var since ? new(Math.Max(0, Scheduler.UtcNow.Ticks - since)) : TimeSpan.Zero;

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await WorkAsync(stop).AnyContext();
            }
#pragma warning disable CA1031 // The handler can throw anything.
            catch (Exception e)
#pragma warning restore CA1031
            {
                if (stop.IsCancellationRequested) return;
                Interlocked.CompareExchange(ref _behindSince, Scheduler.UtcNow.Ticks, 0);
                if (e is not WorkerReplacedException) Report(e);
            }

            await _pauses.PauseAsync(stop).AnyContext();
        }
    }

    private void Report(Exception problem)
    {
        Problem = problem;
        plan.Failed?.Invoke(slices, problem);
    }

    private async Task WorkAsync(CancellationToken stop)
    {
        var offsets = await WorkerOffsets.ClaimAsync(plan.Store, plan.OffsetPrefix, slices, stop).AnyContext();
        var queries = new SlicedQueries(plan.Journal, IsLive: true) { Slices = slices, ReportsCatchingUp = true };
        HashSet<(int Cluster, int Era)> checkedEras = [];
        try
        {
            await foreach (var page in queries.ByTagAsync(plan.Tag, offsets.Start, stop).AnyContext())
            {
                List<FoundEvent> events = [.. page];
                if (events is not [var first, ..])
                {
                    Volatile.Write(ref _behindSince, 0);
                    Problem = null;
                    continue;
                }

                // A position that is ahead of the query must not hide the events that follow a restore.
                foreach (var found in offsets.Positions.Count > 1 ? events : [])
                    if (checkedEras.Add((found.Cluster, Epoch.GetMark(found.Offset))))
                        await RequireIssuedAsync(offsets, found.Cluster, stop).AnyContext();
                Volatile.Write(ref _behindSince, Math.Clamp(first.Event.Timestamp, 1, Scheduler.UtcNow.Ticks));
                foreach (var batch in events.Chunk(plan.BatchSize)) await HandleAsync(offsets, batch, stop).AnyContext();
            }
        }
        catch (UnknownOffsetException unknown)
        {
            if (!await TryRewindAsync(offsets, unknown.Cluster, stop).AnyContext()) throw;
        }
    }

    private async Task HandleAsync(WorkerOffsets offsets, FoundEvent[] batch, CancellationToken stop)
    {
        var unhandled = Array.FindAll(batch, found => !offsets.HasHandled(found));
        var positions = offsets.Advance(batch[^1].Position ?? JournalPosition.After(batch[^1].Offset));
        for (var conflicts = Backoff.Quick(); ; await Task.Delay(conflicts.Next(), Scheduler.Time, stop).AnyContext())
        {
            var writes = new StoreTransaction();
            if (unhandled.Length > 0) await plan.HandleAsync(slices, unhandled, writes, stop).AnyContext();
            if (await offsets.TryCommitAsync(writes, positions, stop).AnyContext()) break;
        }

        Problem = null;
        _pauses.Reset();
    }

    private async Task RequireIssuedAsync(WorkerOffsets offsets, int cluster, CancellationToken stop)
    {
        foreach (var offset in offsets.Positions.Select(position => position.GetOffset(cluster)).Distinct())
            if (await FindLossAsync(cluster, offset, stop).AnyContext() is { } loss)
                throw new UnknownOffsetException(loss.Message, offset, resumeOffset: 0) { Cluster = cluster };
    }

    /// <summary>Returns true if the stored offsets are valid now. At a restore, the query can have been ahead of them.</summary>
    private async Task<bool> TryRewindAsync(WorkerOffsets offsets, int cluster, CancellationToken stop)
    {
        List<JournalPosition> rewound = [];
        foreach (var position in offsets.Positions)
        {
            var loss = await FindLossAsync(cluster, position.GetOffset(cluster), stop).AnyContext();
            if (loss is not null && !(plan.ContinuesAfterRestore && (loss.ResumeOffset > 0 || loss.PrecedesAllEvents)))
            {
                throw new QuorumException(
                    QuorumError.Refused,
                    "a restore has lost events that the projection has handled, or its offsets belong to another journal. "
                    + $"To rebuild it, delete its result and the keys below '{plan.OffsetPrefix}'. "
                    + "To keep the effects of lost events, set ContinuesAfterRestore",
                    loss);
            }

            rewound.Add(loss is null ? position : position.With(cluster, loss.ResumeOffset));
        }

        var knowsAllClusters = offsets.Start.Offsets.Length <= plan.Journal.Current!.Parts.Length;
        return await offsets.TryCommitAsync(new(), rewound, stop).AnyContext() && knowsAllClusters;
    }

    private async Task<UnknownOffsetException?> FindLossAsync(int cluster, long offset, CancellationToken stop)
    {
        var part = plan.Journal.Current!.Parts[cluster];
        var queries = new JournalQueries(part.Other, part.Keys, isLive: false)
        {
            CheckShare = (found, token) => plan.Journal.VerifyAsync(part, found, token),
        };
        try
        {
            await queries.RequireIssuedAsync(offset, stop).AnyContext();
            return null;
        }
        catch (UnknownOffsetException loss)
        {
            return loss;
        }
    }
}
