using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Actors.Values;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// Runs the background maintenance of the key index, which a large store keeps on disk as an LSM tree. It owns the components that merge,
/// scrub, repair and delete the SSTables. The <see cref="MaintenanceActor"/> passes it repair messages from peers, and calls
/// <see cref="Continue"/> after each batch of messages so that each component can start its next step (docs/internals/storage.md,
/// "The key index").
/// </summary>
internal sealed class IndexMaintenance
{
    private readonly ValueStore _values;
    private readonly IndexMerger _merger;
    private readonly IndexSpaceManager _space;
    private readonly IndexRepairer _repairer;
    private readonly IndexScrubber _scrubber;
    private readonly IndexRepairServer _repairServer;

    public IndexMaintenance(
        ActorHost host, Replica replica, MaintenanceDiskQueue disk, SnapshotTaker taker, ValueReclaimer valueReclaimer,
        BlockedMaintenanceReporter blocked)
    {
        _values = replica.View.Values!;
        _merger = new(host, replica.View, replica.Options.Log, replica.Store.Files.IndexChanges, replica.Disk, disk, _values, blocked);
        _space = new(
            host, replica.View, replica.MaintenanceStatus, replica.Store.Files.IndexChanges, _values, replica.Disk, disk, taker,
            _merger);
        Reclaimer = new(
            host, replica.View, _values, replica.Disk, replica.StorageLogger, disk, taker, _merger, valueReclaimer);
        _repairer = new(
            host, replica.View, replica.Options.Limits, replica.Health, replica.Store.Files.IndexChanges, replica.Peers,
            replica.StorageLogger, disk, _values, _merger);
        _scrubber = new(
            host, replica.View, replica.Options.Log, replica.Health, replica.MaintenanceStatus, replica.Storage.Checks, replica.Peers,
            replica.Problems, replica.StorageLogger, disk, _values, _repairer);
        _repairServer = new(replica.View, replica.Options.Limits, replica.Peers, disk, _values);
    }

    public IndexReclaimer Reclaimer { get; }

    public void Handle(FromPeer received)
    {
        if (received.Message is IndexRangeRequest request) _repairServer.OnRequest(received.From, request);
        else if (received.Message is IndexRangeReply reply) _repairer.OnReply(received.From, reply);
    }

    public void Continue(bool isReceivingSnapshot)
    {
        if (_values.Files.IsEmpty) return;
        _space.Continue();
        Reclaimer.Continue();
        _repairer.Continue(isReceivingSnapshot);
        _merger.Continue(isPaused: _repairer.IsActive);
        _scrubber.Continue(isReceivingSnapshot);
    }
}
