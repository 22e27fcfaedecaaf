using ActorQuorum.Etcd;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Etcd.Wire.V3Lock;
using Google.Protobuf;
using Grpc.Core;
using Wire = ActorQuorum.Server.Etcd.Wire.V3Lock;

namespace ActorQuorum.Server.Locks;

/// <summary>
/// Implements etcd's Lock service. <c>Lock</c> creates a key under the lock's name, attached to a lease, and blocks until that key is the
/// oldest. <c>Unlock</c> deletes the key.
/// </summary>
internal sealed class LockService(IQuorumNode node, Func<ServerCallContext, LockWaiterCall> createCall) : Wire.Lock.LockBase
{
    private static readonly Status s_expired = new(StatusCode.Unknown, "mutex: session is expired");

    public override async Task<LockResponse> Lock(LockRequest request, ServerCallContext context)
    {
        var (call, token) = (createCall(context), context.CancellationToken);
        using var reservation = call.ReserveMemory();
        var lease = await call.GetLeaseAsync(request.Lease, token);
        var joined = await call.JoinAsync(request.Name, lease, ByteString.Empty, token);
        var revision = await call.WaitAsync(joined, s_expired, token);
        return new() { Header = node.HeaderAt(revision), Key = joined.Waiter.Key };
    }

    public override async Task<UnlockResponse> Unlock(UnlockRequest request, ServerCallContext context)
    {
        var delete = new TxnRequest { Success = { new RequestOp { RequestDeleteRange = new() { Key = request.Key } } } };
        var (_, revision) = await createCall(context).Store.CommitAsync(delete, context.CancellationToken);
        return new() { Header = node.HeaderAt(revision) };
    }
}
