using ActorQuorum.Capabilities;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Solo.Wire;
using Grpc.Core;

namespace ActorQuorum.Server.Solo;

/// <summary>Lets the node leave its cluster or delete its data. This service is not part of etcd's API.</summary>
internal sealed class SoloService(IQuorumNode node) : Wire.Solo.SoloBase
{
    public override Task<SoloResponse> MakeSolo(SoloRequest request, ServerCallContext context) =>
        RestartAsync(request, static (alone, token) => alone.SoloAsync(token), context.CancellationToken);

    public override Task<SoloResponse> Reset(SoloRequest request, ServerCallContext context) =>
        RestartAsync(request, static (alone, token) => alone.ResetAsync(token), context.CancellationToken);

    private static RpcException Failure(StatusCode code, string why) => new Status(code, $"actorquorum: {why}").ToException();

    private async Task<SoloResponse> RestartAsync(
        SoloRequest request, Func<ISoloNode, CancellationToken, Task> begin, CancellationToken cancellationToken)
    {
        if (node is not ISoloNode alone)
        {
            throw Failure(StatusCode.Unimplemented, "this kind of node cannot leave its cluster or delete its data while it runs");
        }

        var (clusterId, self) = (node.Status.ClusterId, node.Status.Self);
        if (request.ClusterId != clusterId || request.MemberId != self.Id.Value)
        {
            throw Failure(
                StatusCode.FailedPrecondition,
                $"the request is for member {request.MemberId:x} of cluster {request.ClusterId:x16}, "
                + $"but this node is {self.Name} (member {self.Id}) of cluster {clusterId:x16}; nothing was changed");
        }

        try
        {
            await begin(alone, cancellationToken);
        }
        catch (InvalidOperationException cannot)
        {
            throw Failure(StatusCode.FailedPrecondition, cannot.Message);
        }
        catch (QuorumException refused)
        {
            throw Failure(ErrorTable.StatusOf(refused.Error).StatusCode, refused.Message);
        }
        catch (IOException failed)
        {
            throw Failure(StatusCode.Internal, failed.Message);
        }

        var status = node.Status;
        return new SoloResponse
        {
            Header = new SoloResponse.Types.Header
            {
                ClusterId = status.ClusterId, MemberId = status.Self.Id.Value, Revision = status.Revision, RaftTerm = (ulong)status.Term,
            },
        };
    }
}
