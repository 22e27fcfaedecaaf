using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Actors.Values;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// Runs the background maintenance of the key index, which a large store keeps on disk as an LSM tree. It owns the components that merge,
/// scrub, repair and delete the SSTables. The <see cref="UpkeepActor"/> passes it repair messages from peers, and calls
/// <see cref="Continue"/> after each batch of messages so that each component can start its next step (docs/internals/storage.md, "The key
/// index").
/// </summary>
internal sealed class IndexKeeper
{
    private readonly ValueStore _values;
    private readonly IndexMerger _merger;
    private readonly IndexAccount _account;
    private readonly IndexReclaimer _reclaimer;
    private readonly IndexRepairer _repairer;
    private readonly IndexChecker _checker;
    private readonly RangeDonor _donor;

    public IndexKeeper(ActorHost context, Replica node, UpkeepDisk disk, SnapshotTaker taker, ValueReclaimer valueReclaimer)
    {
        _values = node.Store.Values!;
        _merger = new(context, node, disk, _values, taker.Blocked);
        _account = new(context, node, disk, taker, _merger);
        _reclaimer = new(context, node, disk, taker, _merger, valueReclaimer);
        _repairer = new(context, node, disk, _values, _merger);
        _checker = new(context, node, disk, _values, _repairer);
        _donor = new(node, disk, _values);
    }

    public IndexReclaimer Reclaimer => _reclaimer;

    public void Handle(FromPeer received)
    {
        if (received.Message is IndexRangeRequest request) _donor.OnRequest(received.From, request);
        else if (received.Message is IndexRangeReply reply) _repairer.OnReply(received.From, reply);
    }

    public void Continue(bool isReceivingSnapshot)
    {
        if (_values.Files.IsEmpty) return;
        _account.Continue();
        _reclaimer.Continue();
        _repairer.Continue(isReceivingSnapshot);
        _merger.Continue(isPaused: _repairer.IsActive);
        _checker.Continue(isReceivingSnapshot);
    }
}
