using ActorQuorum.Commands;
using ActorQuorum.Node;
using ActorQuorum.Platform;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Requests;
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
        var result = await (_batched?.QueryInBatchAsync(query, consistency, context.CancellationToken)
            ?? node.QueryAsync(query, consistency, context.CancellationToken));
        return CreateAnswer(result, context, Refusal.NoMemory);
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
        return CreateAnswer(result, context, Refusal.AnswerLost);
    }

    private StoreAnswer CreateAnswer(CommandResult result, ServerCallContext context, Refusal refusal)
    {
        var payload = result.OrThrow().Payload;
        memory.Reserve(payload.Length, context, refusal);
        var writtenBytes = payload.Length;
        if (writtenBytes > MemoryBudget.SmallBytes && context is not GatewayCallContext)
        {
            writtenBytes = MemoryBudget.SmallBytes;
            context.GetHttpContext().Features.Set(new LongAnswer(payload[writtenBytes..]));
        }

        return new StoreAnswer(AnswerHeader.Create(node.Status, result.Revision), payload, writtenBytes);
    }
}
