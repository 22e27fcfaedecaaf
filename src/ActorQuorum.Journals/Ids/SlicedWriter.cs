using System.Collections.Concurrent;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Ids;

/// <summary>
/// Sends each record to the cluster that has its slice. A cluster that redirects a record has stored nothing of it, so it can be sent
/// again. The writer then passes the newer map on itself. So a move takes effect even if the process that began it has stopped.
/// </summary>
internal sealed class SlicedWriter(JournalRouter router, Sharing sharing = Sharing.Auto)
{
    private readonly ConcurrentDictionary<JournalPart, Lane> _lanes = [];

    /// <summary>Stores a record together with those of other ids. The previous write of its id must have completed.</summary>
    public async Task WriteAsync(RecordWrite write)
    {
        var attempt = write;
        JournalPart? continued = null;
        for (var attempts = 0; attempts < JournalRouter.MaxAttempts; attempts++)
        {
            var view = await router.GetViewAsync(write.CancellationToken).AnyContext();
            var owner = view.GetOwner(write.Id);
            attempt.Continues = owner == continued;
            try
            {
                await GetLane(owner).Batcher.WriteAsync(attempt).AnyContext();
                return;
            }
            catch (StaleRouteException redirect)
            {
                attempt = write.Again();
                if (await FollowAsync(view, attempt, redirect).AnyContext()) continued = owner;
                if (attempt.Task.IsCompleted) await attempt.Task.AnyContext();
            }
            finally
            {
                if (attempt != write && attempt.Task.IsCompleted) write.EndLike(attempt);
            }
        }

        throw JournalRouter.TooManyChanges();
    }

    /// <summary>
    /// Stores records one batch after another, so that each cluster has them in this order. It completes the task of each write that it
    /// has tried, and stops after the first batch with a failure.
    /// </summary>
    public async Task WriteInOrderAsync(IEnumerable<RecordWrite> writes)
    {
        var waiting = new Queue<RecordWrite>(writes);
        while (WriteBatcher.TakeBatch(waiting) is { Count: > 0 } batch)
        {
            Dictionary<string, JournalPart> continued = [];
            for (var attempts = 0; batch.FindAll(write => !write.Task.IsCompleted) is { Count: > 0 } rest; attempts++)
            {
                if (attempts == JournalRouter.MaxAttempts) throw JournalRouter.TooManyChanges();
                var view = await router.GetViewAsync(CancellationToken.None).AnyContext();
                foreach (var group in rest.GroupBy(write => view.GetOwner(write.Id)))
                    await CommitAsync(view, group.Key, [.. group], continued).AnyContext();
            }

            if (batch.Exists(write => !write.Task.IsCompletedSuccessfully)) return;
        }
    }

    private Lane GetLane(JournalPart part) => _lanes.GetOrAdd(part, static (part, sharing) => new(part, sharing), sharing);

    /// <summary>Leaves the redirected writes incomplete. The later records of an id share the fate of its first one.</summary>
    private async Task CommitAsync(JournalView view, JournalPart owner, List<RecordWrite> writes, Dictionary<string, JournalPart> continued)
    {
        var attempts = writes.ConvertAll(write => write.Again());
        foreach (var attempt in attempts.DistinctBy(attempt => attempt.PersistenceId))
            attempt.Continues = continued.GetValueOrDefault(attempt.PersistenceId) == owner;
        await GetLane(owner).Committer.CommitAsync(attempts).AnyContext();
        foreach (var pairs in writes.Zip(attempts).GroupBy(pair => pair.First.PersistenceId))
        {
            foreach (var (write, attempt) in pairs)
            {
                if (attempt.Task.Exception?.InnerException is not StaleRouteException redirect)
                {
                    write.EndLike(attempt);
                    continue;
                }

                if (await FollowAsync(view, write, redirect).AnyContext()) continued[write.PersistenceId] = owner;
                if (!write.Task.IsCompleted) break;
            }
        }
    }

    /// <summary>Prepares the next attempt. Returns true if it may continue the earlier head. If that differs, the write fails.</summary>
    private async Task<bool> FollowAsync(JournalView view, RecordWrite write, StaleRouteException redirect)
    {
        if (redirect.Result == AppendResult.OtherCluster && view == router.Current)
            await GetLane(view.GetOwner(write.Id)).AgreeAsync(router, view).AnyContext();
        if (redirect.Result != AppendResult.EarlierHead) return false;
        try
        {
            var place = await IdPlace.FindAsync(router, view, write.Id, isUrgent: true, write.CancellationToken).AnyContext();
            var earlier = place.Record;
            var isKnown = earlier.Head == write.KnownHighest && earlier.Head >= earlier.ImportedTo && !earlier.IsErasing
                && (earlier.Writer == 0 || (write.KnownWriter ?? earlier.Writer) == earlier.Writer);
            if (!isKnown) write.Refuse(earlier);
            if (isKnown && !place.IsAtOwner && earlier.Writer != 0) await TryMoveAsync(view, write).AnyContext();
            return isKnown;
        }
        catch (StaleRouteException)
        {
            return false;
        }
    }

    /// <summary>A head alone would also fit another life, which a restore can bring back. The moved record names the writer too.</summary>
    private async Task TryMoveAsync(JournalView view, RecordWrite write)
    {
        try
        {
            await new RecordMover(router) { IsForWrite = true }.TryMoveAsync(view, write.Id, write.CancellationToken).AnyContext();
        }
        catch (QuorumException)
        {
            // This says nothing about the write. The settlement copies the record later.
        }
    }

    /// <summary>The writes to one cluster.</summary>
    private sealed class Lane
    {
        private readonly Lock _gate = new();
        private readonly JournalPart _part;
        private Task _agreeing = Task.CompletedTask;

        public Lane(JournalPart part, Sharing sharing)
        {
            _part = part;
            Committer = new(part.Urgent, part.Keys, sharing) { ShareId = part.IsMapped ? part.Cluster.Id : null };
            Batcher = new(Committer);
        }

        public RecordCommitter Committer { get; }

        public WriteBatcher Batcher { get; }

        /// <summary>The writes that are redirected together share one exchange of the maps.</summary>
        public Task AgreeAsync(JournalRouter router, JournalView view)
        {
            lock (_gate)
            {
                if (_agreeing.IsCompleted) _agreeing = Scheduler.Run(() => router.AgreeAsync(view, _part, CancellationToken.None));
                return _agreeing;
            }
        }
    }
}
