using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.TraceRunner;

// The commands that move a node between clusters. A core does not know its cluster id, so the interpreter drops messages between clusters,
// as the real transport does.
internal sealed partial class TraceInterpreter
{
    /// <summary>
    /// Maps each data directory in a solo cluster to the node that started that cluster. Directories in the original cluster have
    /// no entry.
    /// </summary>
    private readonly Dictionary<(MemberId Member, ulong Incarnation), MemberId> _founders = [];

    private MemberId GetCluster(CoreNode node) => GetCluster(node.Id, node.Options.Incarnation);

    private MemberId GetCluster(MemberId member, ulong incarnation) => _founders.GetValueOrDefault((member, incarnation));

    /// <summary>Whether the sender and the receiver of a message belong to different clusters.</summary>
    private bool IsForeign(RaftMessage message) =>
        GetCluster(message.From, message.Incarnation) != GetCluster(Cluster[(int)message.To.Value]);

    private bool IsForeign(SnapshotTransfer transfer) => GetCluster(transfer.From) != GetCluster(Cluster[(int)transfer.To.Value]);

    private void AssignCluster(CoreNode node, MemberId cluster)
    {
        if (!cluster.IsNone) _founders[(node.Id, node.Options.Incarnation)] = cluster;
    }

    private void Solo(TraceCommand command)
    {
        var node = NextNode(command);
        RequireDown(node);
        if (node.DurableIndex == 0) throw new TraceException($"{Name(node)} cannot go solo because its log is empty");
        var before = node.Options.Incarnation;
        node = node.MakeSolo();
        AssignCluster(node, node.Id);
        _report.Cause(
            $"{Name(node)} is a cluster of one, incarnation {node.Options.Incarnation} instead of {before}: "
            + $"term={node.Term} vote={_text.Vote(node.Core.Vote)} {TraceText.Log(node.Snapshot, node.Entries)}");
    }

    private void Reset(TraceCommand command)
    {
        var node = NextNode(command);
        RequireDown(node);
        var before = node.Options.Incarnation;
        node = node.Reset();
        _report.Cause(
            $"{Name(node)} has forgotten everything, incarnation {node.Options.Incarnation} instead of {before}, and founds nothing");
    }

    private void RequireDown(CoreNode node)
    {
        if (node.IsUp) throw new TraceException($"{Name(node)} is up; 'crash {Name(node)}' first");
    }
}
