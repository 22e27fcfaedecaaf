using ActorQuorum.Commands;
using ActorQuorum.Node;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Operations;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>etcd's KV service. It validates requests before proposing them, so invalid ones never reach the log.</summary>
internal sealed class KeyValueService(IQuorumNode node, CallAccess access, int requestLimitBytes, AnswerMemory memory) : KeyValueBase
{
    private readonly IServedNode? _batched = node as IServedNode;

    public override Task<StoreAnswer> Range(byte[] request, ServerCallContext context)
    {
        ThrowIf(RangeFields.Read(GetMessage(request), out var fields));
        return QueryAsync(request, CommandKind.Range, fields.IsSerializable, context);
    }

    public override Task<StoreAnswer> Put(byte[] request, ServerCallContext context)
    {
        ThrowIf(PutFields.Read(GetMessage(request), out _));
        return ProposeAsync(request, CommandKind.Put, context);
    }

    public override Task<StoreAnswer> DeleteRange(byte[] request, ServerCallContext context)
    {
        ThrowIf(DeleteRangeFields.Read(GetMessage(request), out _));
        return ProposeAsync(request, CommandKind.DeleteRange, context);
    }

    /// <summary>A read-only transaction runs as a query and needs no log entry.</summary>
    public override Task<StoreAnswer> Txn(byte[] request, ServerCallContext context)
    {
        ThrowIf(TxnFields.Read(GetMessage(request), out var txn));
        return txn.IsReadOnly
            ? QueryAsync(request, CommandKind.Txn, txn.IsSerializable, context)
            : ProposeAsync(request, CommandKind.Txn, context);
    }

    public override Task<StoreAnswer> Compact(byte[] request, ServerCallContext context)
    {
        ThrowIf(CompactionFields.Read(GetMessage(request), out _));
        return ProposeAsync(request, CommandKind.Compact, context);
    }

    private static ReadOnlyMemory<byte> GetMessage(byte[] request) => request.AsMemory(Command.PrefixBytes);

    private static void ThrowIf(Refusal? refusal)
    {
        if (refusal is not null)
        {
            throw refusal.ToException();
        }
    }

    private async Task<StoreAnswer> QueryAsync(byte[] request, CommandKind kind, bool isSerializable, ServerCallContext context)
    {
        var consistency = isSerializable ? Consistency.Serializable : Consistency.Linearizable;
        var caller = access.GetCaller(context);
        if (isSerializable) access.CheckUser(caller);
        var query = Command.AddPrefix(request, kind, caller);
        for (var attempt = 1; ; attempt++)
        {
            var result = await (_batched?.QueryInBatchAsync(query, consistency, context.CancellationToken)
                ?? node.QueryAsync(query, consistency, context.CancellationToken));
            if (result.Error != Refusal.NoMemory.Error)
            {
                if (TryCreateAnswer(result, context) is { } answer) return answer;
                if (memory.GetRefusal(result.Payload.Length) is var refusal && refusal != Refusal.NoMemory) throw refusal.ToException();
            }

            if (!await memory.WaitForStalledAsync(attempt, context.CancellationToken)) throw Refusal.NoMemory.ToException();
        }
    }

    private async Task<StoreAnswer> ProposeAsync(byte[] request, CommandKind kind, ServerCallContext context)
    {
        // Include the command prefix in the size, as the nodes do, so that no node rejects the command later.
        var command = Command.AddPrefix(request, kind, access.GetCaller(context));
        if (command.Length > requestLimitBytes)
        {
            throw ErrorTable.TooLarge.ToException();
        }

        command = WriteMetadata.Wrap(command, context);

        // A write can have a very large response. Converting it to JSON would delay the rest of the batch.
        var batched = context is GatewayCallContext ? null : _batched;
        var result = await (batched?.ProposeInBatchAsync(command, context.CancellationToken)
            ?? node.ProposeAsync(command, context.CancellationToken));
        return TryCreateAnswer(result, context) ?? throw Refusal.AnswerLost.ToException();
    }

    /// <summary>Returns null if there is no memory for the answer.</summary>
    private StoreAnswer? TryCreateAnswer(CommandResult result, ServerCallContext context)
    {
        var payload = result.OrThrow().Payload;
        if (memory.TryReserve(payload, context) is not { } writtenBytes) return null;

        // gRPC announces the length of the whole message. The gateway parses only what is written here.
        return new(
            AnswerHeader.Create(node.Status, result.Revision), context is GatewayCallContext ? payload[..writtenBytes] : payload,
            writtenBytes);
    }
}
