using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// A client decorator for simulated rolling upgrades that rewrites each delete as a transaction. The simulator pretends that the older
/// release has no delete command, and the workloads that use the real client library must still work with it.
/// </summary>
internal sealed class OlderReleaseGateway(IStoreGateway inner) : GatewayDecorator(inner)
{
    public override async Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken)
    {
        if (command.Kind != CommandKind.DeleteRange) return await base.ProposeAsync(command, cancellationToken).AnyContext();

        var delete = new RequestOp { RequestDeleteRange = DeleteRangeRequest.Parser.ParseFrom(command.Message.Span) };
        var txn = new StoreRequest(CommandKind.Txn, new TxnRequest { Success = { delete } });
        var result = await base.ProposeAsync(txn, cancellationToken).AnyContext();
        return result.IsSuccess
            ? result with { Payload = TxnResponse.Parser.ParseFrom(result.Payload.Span).Responses[0].ResponseDeleteRange.ToByteArray() }
            : result;
    }
}
