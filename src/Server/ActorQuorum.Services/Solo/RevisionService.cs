using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Node;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Solo.Wire;
using Grpc.Core;

namespace ActorQuorum.Server.Solo;

/// <summary>
/// The gRPC service with which <c>aq mirror --finish</c> makes its target skip revisions, so that fencing tokens keep rising when clients
/// move there. It is not part of etcd's API.
/// </summary>
internal sealed class RevisionService(IQuorumNode node) : Revisions.RevisionsBase
{
    public override async Task<SkipResponse> Skip(SkipRequest request, ServerCallContext context)
    {
        if (IServedNode.Of(node) is not QuorumNode running) throw ErrorTable.Unsupported("cannot skip revisions");
        if (request.Used is < 0 or > RevisionChange.MaxBump)
        {
            throw ErrorTable.Invalid($"the used revision must be between 0 and {RevisionChange.MaxBump}");
        }

        var result = await running.SkipRevisionsAsync(request.Used, context.CancellationToken);
        return new() { Revision = result.OrThrow().Revision };
    }
}
