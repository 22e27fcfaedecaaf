using System.Runtime.CompilerServices;
using ActorQuorum.AkkaHosting.Persistence.Access;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Snapshot;

namespace ActorQuorum.AkkaHosting.Persistence.Snapshots;

/// <summary>The snapshot store plugin. HOCON names this class.</summary>
#pragma warning disable CA1001 // The token source uses neither a wait handle nor a timer.
internal sealed class QuorumSnapshotStore : SnapshotStore
#pragma warning restore CA1001
{
    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IdQueue _queue = new();
    private readonly ConditionalWeakTable<SnapshotMetadata, SaveSnapshotFailure> _failedSaves = [];
    private readonly PluginSettings _settings;
    private readonly CancellationTokenSource _stopped = new();

    /// <summary>Created on first use, so that an error in the setup reaches the persistent actors instead of a timeout.</summary>
    private readonly Lazy<SlicedSnapshots> _snapshots;

    public QuorumSnapshotStore(Config config) => (_settings, _snapshots) = (new(config, PluginSettings.SnapshotSection), new(Open));

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        PluginHealth.CheckAsync(_system, _settings, base.CheckHealthAsync(cancellationToken), cancellationToken);

    protected override void PostStop()
    {
        _stopped.Cancel();
        base.PostStop();
    }

    protected override Task<SelectedSnapshot?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        RunAsync(persistenceId, "load a snapshot", async snapshots =>
            await snapshots.LoadAsync(persistenceId, criteria, cancellationToken).ConfigureAwait(false) is var (metadata, payload)
                ? new SelectedSnapshot(metadata, payload.Deserialize(_system, "snapshot", persistenceId, metadata.SequenceNr))
                : null);

    protected override async Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(metadata.SequenceNr);
        var payload = Payloads.Serialize(_system, snapshot);
        await RunAsync(metadata.PersistenceId, "save a snapshot", async snapshots =>
        {
            await snapshots.SaveAsync(metadata, payload, cancellationToken).ConfigureAwait(false);
            return true;
        }).ConfigureAwait(false);
    }

    protected override bool ReceivePluginInternal(object message)
    {
        if (message is SaveSnapshotFailure failure) _failedSaves.AddOrUpdate(failure.Metadata, failure);
        return false;
    }

    /// <summary>A given timestamp must match.</summary>
    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        // Akka deletes the snapshot of a failed save. But if only the answer was lost, it has replaced an earlier one, whose events may
        // be gone. A snapshot is complete or invisible, so it can stay.
        if (_failedSaves.Remove(metadata)) return Task.CompletedTask;
        var latest = metadata.Timestamp == DateTime.MinValue ? DateTime.MaxValue : metadata.Timestamp;
        return DeleteAsync(
            metadata.PersistenceId, new(metadata.SequenceNr, latest, metadata.SequenceNr, metadata.Timestamp), cancellationToken);
    }

    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        RunAsync(persistenceId, "delete snapshots", async snapshots =>
        {
            await snapshots.DeleteAsync(persistenceId, criteria, cancellationToken).ConfigureAwait(false);
            return true;
        });

    private async Task<T> RunAsync<T>(string persistenceId, string action, Func<SlicedSnapshots, Task<T>> operation)
    {
        try
        {
            return await _queue.RunAsync(persistenceId, () => operation(_snapshots.Value)).ConfigureAwait(false);
        }
        catch (QuorumException e)
        {
            throw StoreFailure.Explain(e, action, persistenceId);
        }
    }

    private SlicedSnapshots Open()
    {
        var snapshots = new SlicedSnapshots(PluginStore.Of(_system).GetRouter(_settings.KeyPrefix), _settings.GetSize("chunk-size"));
        _ = SweepAsync(snapshots, _settings.AbandonedAfter, _stopped.Token);
        return snapshots;
    }

    private async Task SweepAsync(SlicedSnapshots snapshots, TimeSpan period, CancellationToken cancellationToken)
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

            await Task.Delay(period, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
