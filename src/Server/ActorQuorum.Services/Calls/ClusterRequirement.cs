using ActorQuorum.Core.Clusters;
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

        // Accept the call if the client does not ask for a specific cluster, or if the node publishes no state to compare with.
        if (header.Count == 0 || header == ClusterFingerprint.Any || _served?.View is not { } view) return false;
        if (!ClusterFingerprint.TryParse(header.ToString(), out var wanted) || wanted.Id != view.ClusterId) return true;
        var core = view.Core;

        // The bootstrap ID tells apart clusters that were started from the same configuration. Zero on a node that can vote means that its
        // cluster has no such ID, so there is nothing to compare. Zero on any other node means that the node has not learned the ID yet.
        var hasNoBootstrapId = core is { CanVote: true, BootstrapId: 0 };
        return wanted.BootstrapId != core.BootstrapId && !hasNoBootstrapId;
    }

    /// <exception cref="RpcException">The call is meant for another cluster, or the node cannot tell yet.</exception>
    public void Check(ClientCall call)
    {
        if (!ShouldReject(call)) return;
        var status = _served!.View!.Core.CanVote
            ? new Status(StatusCode.Unavailable, EtcdErrors.OtherCluster)
            : ErrorTable.TryAgain("this node has not bootstrapped or joined a cluster yet");
        throw status.ToException();
    }
}
