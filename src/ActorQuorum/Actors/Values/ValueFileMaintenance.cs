using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using Akka.Actor;

namespace ActorQuorum.Actors.Values;

/// <summary>
/// Runs the background maintenance of the value files, which hold large values outside the key index (key-value separation, as in WiscKey).
/// It writes newly applied values to disk, and owns the components that reclaim space, scrub and repair. The <see cref="MaintenanceActor"/>
/// calls <see cref="Continue"/> after each batch of messages (docs/internals/storage.md).
/// </summary>
internal sealed class ValueFileMaintenance
{
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(1);

    private readonly ReplicaView _view;
    private readonly ActorHost _host;
    private readonly MaintenanceDiskQueue _disk;
    private readonly ValueStore _values;
    private readonly ValueScrubber _scrubber;
    private readonly ValueRepairer _repairer;
    private readonly ValueRepairServer _repairServer;
    private readonly LostValueReporter _report;
    private bool _isWriting;
    private TimeSpan _nextWrite;

    public ValueFileMaintenance(ActorHost host, Replica replica, MaintenanceDiskQueue disk, SnapshotTaker taker, ValueStore values)
    {
        _view = replica.View;
        _host = host;
        _disk = disk;
        _values = values;
        Reclaimer = new(
            host, replica.View, replica.Options.Log, replica.MaintenanceStatus, replica.Disk, replica.StorageLogger, disk, taker, values);
        _scrubber = new(host, replica.View, replica.Options.Log, replica.Storage.Checks, disk, values);
        _repairer = new(host, replica.View, replica.Options, replica.Health, replica.Peers, replica.StorageLogger, disk, values);
        _repairServer = new(host, replica.View, replica.Options.Limits, replica.Peers, disk, values);
        _report = new(host, replica.View, replica.Options, replica.Problems, disk, values.RepairQueue.Lost);
        values.WriteBuffer.Drained = () => host.Storage.Tell(ApplyMore.Instance);
        host.IsMaintenanceBusy = IsBusy;
    }

    /// <summary>
    /// Whether the actor needs periodic ticks. It does while any file exists, because no message announces corruption or garbage.
    /// </summary>
    public bool IsBusy => !_values.Files.IsEmpty || _values.WriteBuffer.HasBatch;

    public ValueReclaimer Reclaimer { get; }

    public void Handle(FromPeer received)
    {
        if (received.Message is ValueRequest request) _repairServer.OnRequest(received.From, request);
        else if (received.Message is ValueReply reply) _repairer.OnReply(received.From, reply);
    }

    public void Continue()
    {
        WriteNewValues();
        if (!_values.Files.IsEmpty || _view.ValueFilesBytes > 0)
        {
            Reclaimer.Continue();
            _scrubber.Continue();
        }

        _repairer.Continue();
        _report.Continue();
    }

    private void WriteNewValues()
    {
        if (_isWriting || _host.Now < _nextWrite) return;

        // Clear the flag first, so that values that arrive after the check wake this actor again.
        _host.AreValuesBeingWritten = false;
        if (!_values.WriteBuffer.HasBatch) return;
        _isWriting = _host.AreValuesBeingWritten = true;
        _disk.Run(() => _values.WriteBuffer.WriteNext(), () =>
        {
            _isWriting = false;
            if (_values.WriteBuffer.IsDiskFull) _nextWrite = _host.Now + s_retryPause;
        });
    }
}
