using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Invariants;

/// <summary>
/// Simulator invariant: the number of Raft messages per virtual second is bounded. This detects nodes that are stuck in a loop of replying
/// to each other.
/// </summary>
internal sealed class NoMessageStorm(Simulation simulation) : ClusterInvariant
{
    private const int MaxMessagesPerSecond = 50_000;
    private long _second;
    private int _messages;

    public override void Sent(SimulatedNode node, RaftMessage message)
    {
        var second = simulation.Now.Ticks / TimeSpan.TicksPerSecond;
        if (second != _second)
        {
            _second = second;
            _messages = 0;
        }

        _messages++;
        Require(
            _messages <= MaxMessagesPerSecond,
            $"more than {MaxMessagesPerSecond} messages in one virtual second; the last was {message.GetType().Name} from {node.Name}");
    }
}
