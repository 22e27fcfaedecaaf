using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using Akka.Actor;

namespace ActorQuorum.Actors.Values;

/// <summary>
/// Runs the background maintenance of the value files, which hold large values outside the key index (key-value separation, as in WiscKey).
/// It writes newly applied values to disk, and owns the components that reclaim space, scrub and repair. The <see cref="UpkeepActor"/>
/// calls <see cref="Continue"/> after each batch of messages (docs/internals/storage.md).
/// </summary>
internal sealed class ValueKeeper
{
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(1);

    private readonly ActorHost _context;
    private readonly Replica _node;
    private readonly UpkeepDisk _disk;
    private readonly ValueStore _values;
    private readonly ValueReclaimer _reclaimer;
    private readonly ValueChecker _checker;
    private readonly ValueHealer _healer;
    private readonly ValueDonor _donor;
    private readonly LossReport _report;
    private bool _isWriting;
    private TimeSpan _nextWrite;

    public ValueKeeper(ActorHost context, Replica node, UpkeepDisk disk, SnapshotTaker taker, ValueStore values)
    {
        (_context, _node, _disk, _values) = (context, node, disk, values);
        _reclaimer = new(context, node, disk, taker, values);
        _checker = new(context, node, disk, values);
        _healer = new(context, node, disk, values);
        _donor = new(context, node, disk, values);
        _report = new(context, node, disk, values.Damaged.Lost);
        values.New.Drained = () => context.Storage.Tell(ApplyMore.Instance);
        context.IsUpkeepBusy = IsBusy;
    }

    /// <summary>
    /// Whether the actor needs periodic ticks. It does while any file exists, because no message announces corruption or garbage.
    /// </summary>
    public bool IsBusy => !_values.Files.IsEmpty || _values.New.HasBatch;

    public ValueReclaimer Reclaimer => _reclaimer;

    public void Handle(FromPeer received)
    {
        if (received.Message is ValueRequest request) _donor.OnRequest(received.From, request);
        else if (received.Message is ValueReply reply) _healer.OnReply(received.From, reply);
    }

    public void Continue()
    {
        WriteNewValues();
        if (!_values.Files.IsEmpty || _node.View.ValueFilesBytes > 0)
        {
            _reclaimer.Continue();
            _checker.Continue();
        }

        _healer.Continue();
        _report.Continue();
    }

    private void WriteNewValues()
    {
        if (_isWriting || _context.Now < _nextWrite) return;

        // Clear the flag first, so that values that arrive after the check wake this actor again.
        _context.AreValuesBeingWritten = false;
        if (!_values.New.HasBatch) return;
        _isWriting = _context.AreValuesBeingWritten = true;
        _disk.Run(() => _values.New.WriteNext(), () =>
        {
            _isWriting = false;
            if (_values.New.LacksRoom) _nextWrite = _context.Now + s_retryPause;
        });
    }
}
