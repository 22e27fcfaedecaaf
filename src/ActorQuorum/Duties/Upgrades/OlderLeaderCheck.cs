using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.Duties.Upgrades;

/// <summary>
/// Notices a handler that was changed together with an upgrade. A leader from before feature level 11 states no revision by itself. But
/// its answer to a command has the index and the revision, so a follower with processors sends it one that changes nothing.
/// </summary>
internal sealed class OlderLeaderCheck(DutyContext context) : IDuty
{
    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(250);
    private static readonly ReadOnlyMemory<byte> s_listAlarms = Command.Encode(CommandKind.Alarm, new AlarmRequest(), Caller.Process);

    private readonly Replica _node = context.Node;
    private long _checkedIndex;
    private TimeSpan _nextAt;

    public void Tick()
    {
        if (_node.Store.Processors.IsEmpty || context.Now < _nextAt || !_node.HasOlderLeader) return;
        if (_node.View.LastConditionIndex <= _checkedIndex) return;
        _nextAt = context.Now + s_period;

        // The requests of clients have higher numbers.
        var forward = new Forward(_node.FirstNumber, RequestKind.Command, s_listAlarms, _node.Options.Limits.RequestTimeout);
        _node.Peers.Send(_node.View.Core.Leader, forward);
    }

    public void Handle(object message)
    {
        if (message is not FromPeer(var from, ForwardReply { Result: { } result } reply)) return;
        _checkedIndex = reply.AppliedIndex;
        _node.Revisions.Compare(from, reply.AppliedIndex, result.Revision, isLeader: true);
    }
}
