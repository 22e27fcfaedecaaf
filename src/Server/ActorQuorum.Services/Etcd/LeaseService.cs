using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Platform;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>
/// Implements etcd's Lease service. Grants and revocations go through the Raft log, while keep-alives and TTL queries are forwarded to the
/// leader, which tracks expiry.
/// </summary>
internal sealed class LeaseService(IQuorumNode node, CallAccess access, ResponseMemory memory, KeepAliveStreams keepAlives)
    : Wire.Lease.LeaseBase
{
    public override async Task<LeaseGrantResponse> LeaseGrant(LeaseGrantRequest request, ServerCallContext context)
    {
        var id = request.ID == 0 ? QuorumLeases.NewLeaseId() : request.ID;
        var result = await node.ProposeForAsync(context, LeaseRequests.Grant(id, request.TTL, access.GetCaller(context)));
        var response = LeaseGrantResponse.Parser.ParseFrom(result.OrThrow().Payload.Span);
        response.Header = node.HeaderAt(result.Revision);
        return response;
    }

    public override async Task<LeaseRevokeResponse> LeaseRevoke(LeaseRevokeRequest request, ServerCallContext context)
    {
        var result = await node.ProposeForAsync(context, LeaseRequests.Revoke(request.ID, access.GetCaller(context)));
        return new() { Header = node.HeaderAt(result.OrThrow().Revision) };
    }

    public override Task LeaseKeepAlive(
        IAsyncStreamReader<LeaseKeepAliveRequest> requestStream, IServerStreamWriter<LeaseKeepAliveResponse> responseStream,
        ServerCallContext context) =>
        keepAlives.ServeAsync(requestStream, responseStream, context, (id, token) => KeepAliveAsync(id, access.GetCaller(context), token));

    /// <summary>Renews a lease for the keep-alive fast path. Returns null if the limit on concurrent renewals is reached.</summary>
    public Task<LeaseKeepAliveResponse>? TryKeepAlive(long lease, ClientCall call, CancellationToken cancellationToken) =>
        keepAlives.TryRenew((id, token) => KeepAliveAsync(id, access.GetCaller(call), token), lease, cancellationToken);

    /// <summary>Implements LeaseTimeToLive.</summary>
    public async Task<StoreResponse> TimeToLiveAsync(LeaseTimeToLiveRequest request, ServerCallContext context)
    {
        var caller = access.GetCaller(context);

        // Check here that the caller is a valid user, because the leader answers a TTL query without any check. Key permissions are needed
        // only if the keys are requested.
        access.CheckUser(caller);
        var time = await QueryAsync(LeaseRequests.TimeToLive(request.ID, caller), context.CancellationToken);

        // If the keys are not wanted, the first result stands in for the second. As in etcd, a missing lease is reported as TTL -1.
        var keys = time is not null && request.Keys
            ? await QueryAsync(LeaseRequests.Keys(request.ID, caller), context.CancellationToken)
            : time;
        if (time is null || keys is null) return Respond(LeaseResponses.Encode(request.ID, -1), node.Header().Revision, context);
        if (!request.Keys) return Respond(time.Payload, time.Revision, context);

        // Concatenating two protobuf messages merges their fields.
        var payload = memory.Budget.AllocateResponse(time.Payload.Length + keys.Payload.Length);
        time.Payload.CopyTo(payload);
        keys.Payload.CopyTo(payload.AsMemory(time.Payload.Length));
        PooledResponseBuffer.Return(keys.Payload);
        return Respond(payload, keys.Revision, context);
    }

    /// <summary>Implements LeaseLeases.</summary>
    public async Task<StoreResponse> ListAsync(LeaseLeasesRequest request, ServerCallContext context)
    {
        var result = await node.QueryAsync(
            LeaseRequests.All(access.GetCaller(context)), Consistency.Linearizable, context.CancellationToken);
        return Respond(result.OrThrow().Payload, result.Revision, context);
    }

    private StoreResponse Respond(ReadOnlyMemory<byte> payload, long revision, ServerCallContext context)
    {
        var call = ClientCall.Of(context);
        var writtenBytes = memory.TryReserve(payload, call) ?? throw memory.GetRejection(payload.Length).ToException();
        return StoreResponse.Create(ResponseHeaderValue.Create(node, revision), payload, writtenBytes, call.IsJson);
    }

    /// <summary>Renews a lease. As in etcd, the response has a TTL of zero if the lease does not exist.</summary>
    private async Task<LeaseKeepAliveResponse> KeepAliveAsync(long id, Caller caller, CancellationToken cancellationToken)
    {
        // The leader renews a lease without checking permissions, so this node checks them first.
        access.CheckUser(caller);
        if (access.State.IsEnabled)
            (await node.QueryAsync(LeaseRequests.Access(id, caller), Consistency.Serializable, cancellationToken)).OrThrow();
        var result = await QueryAsync(LeaseRequests.KeepAlive(id, caller), cancellationToken);
        return result is null
            ? new() { Header = node.Header(), ID = id }
            : new() { Header = node.HeaderAt(result.Revision), ID = id, TTL = LeaseResponses.Read(result.Payload).TtlSeconds };
    }

    /// <summary>Returns null if the lease does not exist.</summary>
    private async Task<CommandResult?> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        var result = Command.IsForLeader(query) && node is IServedNode served
            ? await served.QueryInBatchAsync(query, Consistency.Linearizable, requester: null, cancellationToken)
            : await node.QueryAsync(query, Consistency.Linearizable, cancellationToken);
        return result.ErrorCode == ErrorCode.NoSuchLease ? null : result.OrThrow();
    }
}
