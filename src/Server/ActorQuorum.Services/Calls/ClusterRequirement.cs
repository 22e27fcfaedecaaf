using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// Rejects a call that is meant for a different cluster, before it has any effect. ActorQuorum's client sends the identity of the cluster
/// that it expects (cluster ID and bootstrap ID) in the <see cref="ClusterFingerprint.Header"/> header, because an address can be reused by
/// another cluster.
/// </summary>
internal sealed class ClusterRequirement(IQuorumNode node)
{
    private readonly IServedNode? _served = IServedNode.Of(node);

    /// <summary>
    /// Whether the header names another cluster. A header that lacks the bootstrap ID is rejected too, so that its client fetches the
    /// complete identity.
    /// </summary>
    public bool ShouldReject(ClientCall call)
    {
        var header = call.GetHeader(ClusterFingerprint.Header);
        if (header.Count == 0 || header == ClusterFingerprint.Any || _served?.View is not { } view) return false;
        if (!ClusterFingerprint.TryParse(header.ToString(), out var wanted) || wanted.Id != view.ClusterId) return true;
        var core = view.Core;

        // Founding is the bootstrap ID, which tells apart clusters that were started from the same configuration. A node that can vote but
        // has none belongs to a cluster without such an ID.
        var hasNoBootstrapId = core is { CanVote: true, BootstrapId: 0 };
        return wanted.BootstrapId != core.BootstrapId && !hasNoBootstrapId;
    }

    /// <exception cref="RpcException">The call is meant for another cluster, or the node cannot tell yet.</exception>
    public void Check(ClientCall call)
    {
        if (!ShouldReject(call)) return;
        var status = _served!.View!.Core.CanVote
            ? new Status(StatusCode.Unavailable, EtcdErrors.OtherCluster)
            : ErrorTable.Starting("this node has not bootstrapped or joined a cluster yet");
        throw status.ToException();
    }
}
