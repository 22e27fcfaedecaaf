using ActorQuorum.Core.Clusters;
using ActorQuorum.Node;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Solo.Wire;
using Grpc.Core;

namespace ActorQuorum.Server.Solo;

/// <summary>
/// The administrative gRPC service behind <c>aq solo</c>, <c>aq recover</c> and <c>aq reset</c>, which make a running node leave its
/// cluster and continue alone, or delete its data. A request must name the node's cluster and member IDs, so that it cannot hit the wrong
/// node. It is not part of etcd's API.
/// </summary>
internal sealed class SoloService(IQuorumNode node) : Wire.Solo.SoloBase
{
    public override Task<SoloResponse> MakeSolo(SoloRequest request, ServerCallContext context) =>
        RestartAsync(request, static (soloNode, token) => soloNode.SoloAsync(token), context.CancellationToken);

    public override Task<SoloResponse> Recover(SoloRequest request, ServerCallContext context) => RestartAsync(
        request,
        (soloNode, token) => soloNode is QuorumNode quorumNode
            ? quorumNode.RecoverAsync(request.Replace ? ClusterIntent.Replace : ClusterIntent.Recover, token)
            : throw ErrorTable.Unsupported("cannot recover its cluster while it runs"),
        context.CancellationToken);

    public override Task<SoloResponse> Reset(SoloRequest request, ServerCallContext context) =>
        RestartAsync(request, static (soloNode, token) => soloNode.ResetAsync(token), context.CancellationToken);

    private async Task<SoloResponse> RestartAsync(
        SoloRequest request, Func<ISoloNode, CancellationToken, Task> operation, CancellationToken cancellationToken)
    {
        if (node is not ISoloNode soloNode)
        {
            throw ErrorTable.Unsupported("cannot leave its cluster or delete its data while it runs");
        }

        var (clusterId, self) = (node.Status.ClusterId, node.Status.Self);
        if (request.ClusterId != clusterId || request.MemberId != self.Id.Value)
        {
            throw ErrorTable.Failure(
                StatusCode.FailedPrecondition,
                $"the request is for member {request.MemberId:x} of cluster {request.ClusterId:x16}, "
                + $"but this node is {self.Name} (member {self.Id}) of cluster {clusterId:x16}; nothing was changed");
        }

        try
        {
            await operation(soloNode, cancellationToken);
        }
        catch (InvalidOperationException error)
        {
            throw ErrorTable.Failure(StatusCode.FailedPrecondition, error.Message);
        }
        catch (QuorumException error)
        {
            throw ErrorTable.Failure(ErrorTable.ToStatus(error.Error).StatusCode, error.Message);
        }
        catch (IOException error)
        {
            throw ErrorTable.Failure(StatusCode.Internal, error.Message);
        }

        var status = node.Status;
        return new SoloResponse
        {
            Header = new SoloResponse.Types.Header
            {
                ClusterId = status.ClusterId, MemberId = status.Self.Id.Value, Revision = status.Revision, RaftTerm = (ulong)status.Term,
            },
            IsFork = IServedNode.Of(node)?.View?.Lineage.IsFork == true,
        };
    }
}
