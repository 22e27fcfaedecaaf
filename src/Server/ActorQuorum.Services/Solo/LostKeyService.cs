using System.Text;
using ActorQuorum.Node;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Solo.Wire;
using ActorQuorum.StateMachine.Operations;
using Grpc.Core;

namespace ActorQuorum.Server.Solo;

/// <summary>
/// The administrative gRPC service for keys whose values are corrupt and cannot be repaired from any member. It lists them, or discards the
/// selected ones ("gives them up") at the operator's request. It is not part of etcd's API.
/// </summary>
internal sealed class LostKeyService(IQuorumNode node) : Wire.LostKeys.LostKeysBase
{
    public override async Task<GiveUpResponse> GiveUp(GiveUpRequest request, ServerCallContext context)
    {
        if (IServedNode.Of(node) is not QuorumNode { LostKeys: var lost }) throw ErrorTable.Unsupported("has no value files");
        var names = request.Keys.ToHashSet(StringComparer.Ordinal);

        // A request that selects no keys discards nothing, and just lists the lost keys. WithoutAbsent lets the discard go ahead even if
        // some member does not respond.
        var result = request.All || names.Count > 0
            ? await lost.DiscardAsync(request.All ? null : names, request.WithoutAbsent, context.CancellationToken)
            : ListFirst(lost);

        // RefusedIndex is the log index of a write that was blocked by a lost value and has now been rejected, or zero.
        var response = new GiveUpResponse
        {
            More = result.HasMore, RefusedIndex = result.RejectedIndex, OldestRevision = lost.OldestRevision,
        };

        // ChosenAs is the spelling with which the request selected the key: its display name or its raw text.
        response.Keys.AddRange(result.Keys.Select(key => new GiveUpResponse.Types.Key
        {
            Name = key.Name, Revision = key.Version.ModRevision, IsCurrent = key.IsCurrent,
            ChosenAs = !key.IsAmong(names) ? "" : names.Contains(key.Name) ? key.Name : Encoding.UTF8.GetString(key.Version.Key),
        }));
        return response;
    }

    private static DiscardResult ListFirst(Node.LostKeys lost)
    {
        var keys = lost.List();
        return new([.. keys.Take(DiscardValuesCommand.MaxValues)], 0, keys.Count > DiscardValuesCommand.MaxValues);
    }
}
