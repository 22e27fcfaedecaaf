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
    public override async Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken)
    {
        if (!Command.TryDecode(command, out var kind, out var request) || kind != CommandKind.DeleteRange)
            return await base.ProposeAsync(command, cancellationToken).AnyContext();

        var delete = new RequestOp { RequestDeleteRange = DeleteRangeRequest.Parser.ParseFrom(request.Span) };
        var txn = Command.Encode(CommandKind.Txn, new TxnRequest { Success = { delete } });
        var result = await base.ProposeAsync(txn, cancellationToken).AnyContext();
        return result.IsSuccess
            ? result with { Payload = TxnResponse.Parser.ParseFrom(result.Payload.Span).Responses[0].ResponseDeleteRange.ToByteArray() }
            : result;
    }
}
