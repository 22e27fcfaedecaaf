using System.Runtime.CompilerServices;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Scheduling;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Snapshot;

namespace ActorQuorum.AkkaHosting.Persistence.Snapshots;

/// <summary>
/// The Akka.Persistence snapshot store plugin that keeps actors' snapshots in ActorQuorum. HOCON names this class. It adapts Akka's plugin
/// API to <see cref="MultiClusterSnapshots"/>, runs the operations of each persistence ID in order, and periodically deletes the remains of
/// unfinished saves.
/// </summary>
#pragma warning disable CA1001 // The token source uses neither a wait handle nor a timer.
internal sealed class QuorumSnapshotStore : SnapshotStore
#pragma warning restore CA1001
{
    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly PersistenceIdQueue _queue = new();
    private readonly ConditionalWeakTable<SnapshotMetadata, SaveSnapshotFailure> _failedSaves = [];
    private readonly PluginSettings _settings;
    private readonly CancellationTokenSource _stopped = new();

    /// <summary>Created on first use, so that the persistent actors receive a configuration error instead of a timeout.</summary>
    private readonly Lazy<MultiClusterSnapshots> _snapshots;

    /// <summary>The sender of the current message.</summary>
    private IActorRef _requester = ActorRefs.Nobody;

    public QuorumSnapshotStore(Config config)
    {
        _settings = new(config, PluginSettings.SnapshotSection);
        _snapshots = new(Open);
    }

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        PluginHealth.CheckAsync(_system, _settings, base.CheckHealthAsync(cancellationToken), cancellationToken);

    protected override void PostStop()
    {
        _stopped.Cancel();
        base.PostStop();
    }

    protected override Task<SelectedSnapshot?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        var actor = Incarnations.BeginLoad(_requester, persistenceId);
        return RunAsync(persistenceId, "load a snapshot", async snapshots =>
        {
            if (await snapshots.LoadAsync(actor, Convert(criteria), cancellationToken).ConfigureAwait(false) is not var (found, payload))
                return null;

            // Tell the journal which snapshot the actor recovers from, but only once it has been deserialized. If that fails and
            // snapshot-is-optional is set, Akka recovers without a snapshot.
            actor.Snapshot = null;
            var state = payload.Deserialize(_system, "snapshot", persistenceId, found.SequenceNr);
            actor.Snapshot = found;
            return new SelectedSnapshot(new(persistenceId, found.SequenceNr, found.Timestamp), state);
        }, actor: null, cancellationToken);
    }

    protected override bool AroundReceive(Receive receive, object message)
    {
        _requester = Sender;
        if (message is LoadSnapshot && Incarnations.MayBePersistent(Sender)) SnapshotSaves.Register(Sender, Self);
        try
        {
            return base.AroundReceive(receive, message);
        }
        finally
        {
            _requester = ActorRefs.Nobody;
        }
    }

    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        // Akka cancels the token when the save times out, and reports a failure even if the save is still running.
        var saving = SerializeAndSaveAsync(metadata, snapshot, cancellationToken);
        SnapshotSaves.Find(_requester)?.Add(saving.WaitAsync(cancellationToken));
        return saving;
    }

    protected override bool ReceivePluginInternal(object message)
    {
        if (message is SaveSnapshotFailure failure) _failedSaves.AddOrUpdate(failure.Metadata, failure);
        if (message is not SnapshotSaves.MailboxBarrier barrier) return false;
        barrier.Complete();
        return true;
    }

    /// <summary>Deletes one snapshot. If the metadata has a timestamp, the snapshot's timestamp must match it.</summary>
    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        // After a failed save, Akka asks to delete that snapshot. Ignore the request, because the save may have succeeded with only its
        // response lost. The snapshot may then have overwritten an older one with the same number, and be the only record of events that
        // were deleted. A save that really failed needs no delete, because an incomplete snapshot is never visible.
        if (_failedSaves.Remove(metadata)) return Task.CompletedTask;
        var latest = metadata.Timestamp == DateTime.MinValue ? DateTime.MaxValue : metadata.Timestamp;
        return DeleteAsync(
            metadata.PersistenceId, new(metadata.SequenceNr, latest, metadata.SequenceNr, metadata.Timestamp), cancellationToken);
    }

    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        var actor = Incarnations.Find(_requester, persistenceId);
        var saves = SnapshotSaves.Find(_requester)?.HasLatestFailed;
        return RunAsync(persistenceId, "delete snapshots", async snapshots =>
        {
            var followsFailedSave = saves is not null && await saves.ConfigureAwait(false);
            var deleter = new SnapshotDeleter(snapshots, persistenceId, actor) { FollowsFailedSave = followsFailedSave };

            // If no snapshot is known to survive this delete, queue it with the journal's deletes of events, because such a delete may be
            // relying on one of these snapshots.
            var keepsOne = deleter.FindSurvivingSnapshot(Convert(criteria)) is not null;
            var deleting = keepsOne ? DeleteAsync() : PluginConnections.Of(_system).Deletes.RunAsync(persistenceId, DeleteAsync);
            return await deleting.ConfigureAwait(false);

            async Task<bool> DeleteAsync()
            {
                await deleter.DeleteAsync(Convert(criteria), cancellationToken).ConfigureAwait(false);
                return true;
            }
        }, actor, cancellationToken);
    }

    private static SnapshotCriteria Convert(SnapshotSelectionCriteria criteria) => new(
        Math.Max(0, criteria.MinSequenceNr), criteria.MaxSequenceNr, criteria.MinTimestamp ?? DateTime.MinValue, criteria.MaxTimeStamp);

    private async Task SerializeAndSaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(metadata.SequenceNr);
        var actor = Incarnations.Find(_requester, metadata.PersistenceId);
        var whole = new SnapshotManifest(metadata.Timestamp, Payloads.Serialize(_system, snapshot));
        await RunAsync(metadata.PersistenceId, "save a snapshot", async snapshots =>
        {
            var saver = new SnapshotSaver(snapshots);
            await saver.SaveAsync(metadata.PersistenceId, metadata.SequenceNr, whole, actor, cancellationToken).ConfigureAwait(false);
            return true;
        }, actor, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Runs an operation after the persistence ID's earlier ones. If it fails because <paramref name="actor"/> has lost its state, that
    /// actor is stopped.
    /// </summary>
    private async Task<T> RunAsync<T>(
        string persistenceId, string action, Func<MultiClusterSnapshots, Task<T>> operation, Incarnation? actor,
        CancellationToken cancellationToken)
    {
        var requester = _requester;
        try
        {
            return await _queue.RunAsync(persistenceId, () => operation(_snapshots.Value)).ConfigureAwait(false);
        }
        catch (QuorumException e)
        {
            await PluginConnections.Of(_system).LostState.OnFailedAsync(requester, actor, e, cancellationToken).ConfigureAwait(false);
            throw StoreFailure.Explain(e, action, persistenceId);
        }
    }

    private MultiClusterSnapshots Open()
    {
        var connections = PluginConnections.Of(_system);
        var snapshots = new MultiClusterSnapshots(
            connections.GetRouter(_settings.KeyPrefix), _settings.GetSize("chunk-size"), connections.GetRouter);
        _ = SweepAsync(snapshots, _settings.AbandonedAfter, _stopped.Token);
        return snapshots;
    }

    private async Task SweepAsync(MultiClusterSnapshots snapshots, TimeSpan period, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await snapshots.SweepAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                if (!cancellationToken.IsCancellationRequested) _log.Warning("Cannot delete unfinished snapshots now: {0}", e.Message);
            }

            await Task.Delay(period, Scheduler.Time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
