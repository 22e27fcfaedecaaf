using ActorQuorum.Commands;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Timelines;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// A write that a killed program had already sent, and that waits in the network, in a proxy or in a paused node. Nothing can cancel it any
/// more, so only a condition in the write itself keeps it from overwriting a successor's work.
/// </summary>
internal sealed class DelayedWrite
{
    private readonly SimulatedCluster _cluster;
    private readonly string _program;
    private readonly byte[] _command;
    private readonly CallText _text;

    public DelayedWrite(SimulatedCluster cluster, string program, ReadOnlyMemory<byte> command)
    {
        _cluster = cluster;
        _program = program;
        _command = command.ToArray();
        WriteEnvelope.Open(_command, out var inner);
        _text = CallText.Parse(inner);
    }

    /// <summary>Hands the write to the leader. Without a leader, it is lost.</summary>
    public void Deliver()
    {
        if (_cluster.Leader is not { } leader) return;
        var timeline = _cluster.Simulation.Timeline;
        var entry = timeline.Begin(_cluster.Now, TimelineEntryKind.Call, _program, $"delayed {_text.Text}");
        var request = _cluster.Send(leader, RequestKind.Command, Consistency.Serializable, _command);
        request.Completed = () =>
            timeline.End(_cluster.Now, entry, request.Result is { } result ? _text.Describe(result) : request.Message);
    }

    public override string ToString() => _text.Text;
}
