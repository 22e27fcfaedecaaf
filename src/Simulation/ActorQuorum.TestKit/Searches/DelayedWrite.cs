using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Timelines;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// A write that a killed program had already sent, and that waits in the network, in a proxy or in a paused node. Nothing can cancel it any
/// more, so only a condition in the write itself keeps it from overwriting a successor's work.
/// </summary>
internal sealed class DelayedWrite(SimulatedCluster cluster, string program, byte[] command)
{
    private readonly CallText _text = CallText.Parse(command);

    /// <summary>Hands the write to the leader. Without a leader, it is lost.</summary>
    public void Deliver()
    {
        if (cluster.Leader is not { } leader) return;
        var timeline = cluster.Simulation.Timeline;
        var entry = timeline.Begin(cluster.Now, TimelineEntryKind.Call, program, $"delayed {_text.Text}");
        var request = cluster.Send(leader, RequestKind.Command, Consistency.Serializable, command);
        request.Completed = () =>
            timeline.End(cluster.Now, entry, request.Result is { } result ? _text.Describe(result) : request.Message);
    }

    public override string ToString() => _text.Text;
}
