using System.Collections.Concurrent;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// Routes each journal write to the cluster that owns its slice (the hash partition of its persistence ID), and follows redirects when a
/// slice has been reassigned to another cluster.
/// </summary>
/// <remarks>
/// A cluster that redirects a write has stored nothing, so a retry is safe. If the cluster no longer owns the slice, the writer fetches the
/// newer map (the assignment of slices to clusters) and passes it to the new owner, so that the reassignment takes effect even if the
/// process that began it has stopped. If the new owner does not know the ID yet, the writer first verifies the ID's last event in the
/// former owner.
/// </remarks>
internal sealed class MultiClusterWriter(JournalRouter router, IndexPacking packing = IndexPacking.Auto)
{
    private readonly ConcurrentDictionary<JournalClusterClient, ClusterPipeline> _pipelines = [];

    /// <summary>
    /// Stores a write, batched with those of other persistence IDs. The previous write of the same ID must have completed.
    /// </summary>
    public async Task WriteAsync(RecordWrite write)
    {
        var attempt = write;
        JournalClusterClient? verifiedOwner = null;
        for (var attempts = 0; attempts < JournalRouter.MaxAttempts; attempts++)
        {
            var topology = await router.GetTopologyAsync(write.CancellationToken).AnyContext();
            var owner = topology.GetOwner(write.Id);

            // Tell the new owner that the ID's last event was verified in the former owner, so that it accepts the write.
            attempt.Continues = owner == verifiedOwner;
            try
            {
                await GetPipeline(owner).Batcher.WriteAsync(attempt).AnyContext();
                return;
            }
            catch (StaleRouteException redirect)
            {
                attempt = write.CopyForRetry();
                if (await FollowRedirectAsync(topology, attempt, redirect).AnyContext()) verifiedOwner = owner;
                if (attempt.Task.IsCompleted) await attempt.Task.AnyContext();
            }
            finally
            {
                if (attempt != write && attempt.Task.IsCompleted) write.CompleteFrom(attempt);
            }
        }

        throw JournalRouter.TooManyChanges();
    }

    /// <summary>
    /// Stores writes one batch after another, so that each cluster receives them in this order. It completes the task of each write that it
    /// attempts, and stops after the first batch with a failure.
    /// </summary>
    public async Task WriteInOrderAsync(IEnumerable<RecordWrite> writes)
    {
        var waiting = new Queue<RecordWrite>(writes);
        while (WriteBatcher.TakeBatch(waiting) is { Count: > 0 } batch)
        {
            Dictionary<string, JournalClusterClient> verifiedOwner = [];
            for (var attempts = 0; batch.FindAll(write => !write.Task.IsCompleted) is { Count: > 0 } pending; attempts++)
            {
                if (attempts == JournalRouter.MaxAttempts) throw JournalRouter.TooManyChanges();
                var topology = await router.GetTopologyAsync(CancellationToken.None).AnyContext();
                foreach (var group in pending.GroupBy(write => topology.GetOwner(write.Id)))
                    await CommitAsync(topology, group.Key, [.. group], verifiedOwner).AnyContext();
            }

            if (batch.Exists(write => !write.Task.IsCompletedSuccessfully)) return;
        }
    }

    private ClusterPipeline GetPipeline(JournalClusterClient cluster) =>
        _pipelines.GetOrAdd(cluster, static (cluster, packing) => new(cluster, packing), packing);

    /// <summary>
    /// Commits the writes of a batch that belong to one cluster, leaving redirected writes incomplete. If an ID's first write is
    /// redirected, its later writes wait too.
    /// </summary>
    private async Task CommitAsync(
        JournalTopology topology, JournalClusterClient owner, List<RecordWrite> writes,
        Dictionary<string, JournalClusterClient> verifiedOwner)
    {
        var attempts = writes.ConvertAll(write => write.CopyForRetry());
        foreach (var attempt in attempts.DistinctBy(attempt => attempt.PersistenceId))
            attempt.Continues = verifiedOwner.GetValueOrDefault(attempt.PersistenceId) == owner;
        await GetPipeline(owner).Committer.CommitAsync(attempts).AnyContext();
        foreach (var pairs in writes.Zip(attempts).GroupBy(pair => pair.First.PersistenceId))
        {
            foreach (var (write, attempt) in pairs)
            {
                if (attempt.Task.Exception?.InnerException is not StaleRouteException redirect)
                {
                    write.CompleteFrom(attempt);
                    continue;
                }

                if (await FollowRedirectAsync(topology, write, redirect).AnyContext()) verifiedOwner[write.PersistenceId] = owner;
                if (!write.Task.IsCompleted) break;
            }
        }
    }

    /// <summary>
    /// Handles a redirect before the next attempt. Returns true if the write may continue from the ID's last event in the former owner. If
    /// that event is not the one that the writer knows, the write is rejected.
    /// </summary>
    private async Task<bool> FollowRedirectAsync(JournalTopology topology, RecordWrite write, StaleRouteException redirect)
    {
        // OtherCluster means that the cluster does not own the slice. EarlierHead means that it does, but that the ID may have events in a
        // former owner.
        if (redirect.Result == AppendResult.OtherCluster && topology == router.Topology)
            await GetPipeline(topology.GetOwner(write.Id)).SyncMapAsync(router, topology).AnyContext();
        if (redirect.Result != AppendResult.EarlierHead) return false;
        try
        {
            var location = await IdLocation.FindAsync(topology, write.Id, isUrgent: true, write.CancellationToken).AnyContext();
            var earlier = location.Record;

            // The stored history must end where the write expects, and must not be in the middle of an import (Head below ImportedTo) or an
            // erasure. Its last event must also have the expected writer (a hash of the actor incarnation), unless the stored writer is
            // unknown (zero) or the write expects none (null).
            var isKnown = earlier.Head == write.KnownHighest && earlier.Head >= earlier.ImportedTo && !earlier.IsErasing
                && (earlier.Writer == 0 || (write.KnownWriterHash ?? earlier.Writer) == earlier.Writer);
            if (!isKnown) write.Reject(earlier);
            if (isKnown && !location.IsAtOwner && earlier.Writer != 0) await TryMoveAsync(topology, write).AnyContext();
            return isKnown;
        }
        catch (StaleRouteException)
        {
            return false;
        }
    }

    /// <summary>
    /// Copies the ID's record to the new owner before the write, so that the new owner also learns who wrote the last event. With the
    /// sequence number alone, it could not notice if a restore of the former owner brought back a different history of the same length.
    /// </summary>
    private async Task TryMoveAsync(JournalTopology topology, RecordWrite write)
    {
        try
        {
            await new IdRecordMover(router) { IsForWrite = true }.MoveAsync(topology, write.Id, write.CancellationToken).AnyContext();
        }
        catch (QuorumException)
        {
            // The write can proceed anyway, because the background task that completes the move copies the record later.
        }
    }

    private sealed class ClusterPipeline
    {
        private readonly Lock _gate = new();
        private readonly JournalClusterClient _cluster;
        private Task _mapSync = Task.CompletedTask;

        public ClusterPipeline(JournalClusterClient cluster, IndexPacking packing)
        {
            _cluster = cluster;
            Committer = new(cluster.UrgentStore, cluster.Keys, packing) { ClusterIdInMap = cluster.HasMap ? cluster.MapEntry.Id : null };
            Batcher = new(Committer);
        }

        public RecordCommitter Committer { get; }

        public WriteBatcher Batcher { get; }

        /// <summary>Synchronizes the map with the cluster. Writes that are redirected at the same time share one exchange.</summary>
        public Task SyncMapAsync(JournalRouter router, JournalTopology topology)
        {
            lock (_gate)
            {
                if (_mapSync.IsCompleted) _mapSync = Scheduler.Run(() => router.SyncMapAsync(topology, _cluster, CancellationToken.None));
                return _mapSync;
            }
        }
    }
}
