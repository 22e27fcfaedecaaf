using ActorQuorum.Capabilities;
using ActorQuorum.KeyValues;
using ActorQuorum.KeyValues.Requests;
using ActorQuorum.Runtime;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Grpc;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>etcd's KV service. It validates requests before proposing them, so invalid ones never reach the log.</summary>
internal sealed class KeyValueService(IQuorumNode node, CallAccess access, int requestLimitBytes, AnswerMemory memory) : KeyValueBase
{
    private readonly IBatchedNode? _batched = node as IBatchedNode;

    public override Task<StoreAnswer> Range(byte[] request, ServerCallContext context)
    {
        ThrowIf(RangeFields.Read(GetMessage(request), out var fields));
        return QueryAsync(request, CommandKind.Range, fields.IsSerializable, isShort: fields.Interval.IsSingle, context);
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
            ? QueryAsync(request, CommandKind.Txn, txn.IsSerializable, isShort: false, context)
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

    private async Task<StoreAnswer> QueryAsync(
        byte[] request, CommandKind kind, bool isSerializable, bool isShort, ServerCallContext context)
    {
        var consistency = isSerializable ? Consistency.Serializable : Consistency.Linearizable;
        var caller = access.GetCaller(context);
        if (isSerializable) access.CheckUser(caller);
        var query = Command.AddPrefix(request, kind, caller);

        // A JSON call counts as long, because converting its response would delay the rest of the batch.
        var result = await node.QueryInBatchAsync(
            query, consistency, isShort && context is not GatewayCallContext, context.CancellationToken);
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

        var result = await (GetBatchedNode(context)?.ProposeInBatchAsync(command, context.CancellationToken)
            ?? node.ProposeAsync(command, context.CancellationToken));
        return CreateAnswer(result, context, Refusal.AnswerLost);
    }

    /// <summary>Returns null for JSON calls, because converting a response to JSON would delay the rest of the batch.</summary>
    private IBatchedNode? GetBatchedNode(ServerCallContext context) => context is GatewayCallContext ? null : _batched;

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
