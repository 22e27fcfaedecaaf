using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Locks;

/// <summary>
/// Implements etcd's Election service, with which applications elect a leader among themselves (unrelated to Raft elections). Each
/// candidate creates a key under the election's name, and the candidate with the oldest key leads.
/// </summary>
/// <remarks>If an election has no candidate, the oldest key below its name is reported as the leader, as in etcd.</remarks>
internal sealed class ElectionService(
    IQuorumNode node, CallAccess access, ResponseMemory memory, SlowClientGuard clients, Func<ServerCallContext, LockWaiterCall> createCall)
    : Election.ElectionBase
{
    private static readonly Status s_notLeader = new(StatusCode.Unknown, "election: not leader");
    private static readonly Status s_noLeader = new(StatusCode.Unknown, "election: no leader");
    private static readonly Status s_noLeaderKey = new(StatusCode.Unknown, "\"leader\" field must be provided");

    public override async Task<CampaignResponse> Campaign(CampaignRequest request, ServerCallContext context)
    {
        var (call, token) = (createCall(context), context.CancellationToken);
        using var reservation = call.ReserveMemory();
        var lease = await call.GetLeaseAsync(request.Lease, token);
        var joined = await call.JoinAsync(request.Name, lease, request.Value, token);
        var leader = new LeaderKey
        {
            Name = request.Name, Key = joined.Waiter.Key, Rev = joined.Waiter.CreateRevision, Lease = lease,
        };

        // The client was already a candidate with this lease, so update its value.
        if (joined.HasOtherValue) await ChangeAsync(call.Store, leader, lease, request.Value, token);
        await call.WaitAsync(joined, s_notLeader, token);
        return new() { Header = node.HeaderAt(joined.Revision), Leader = leader };
    }

    public override async Task<ProclaimResponse> Proclaim(ProclaimRequest request, ServerCallContext context)
    {
        var (call, leader) = (createCall(context), request.Leader ?? throw s_noLeaderKey.ToException());
        var lease = await call.GetLeaseAsync(leader.Lease, context.CancellationToken);
        return new() { Header = node.HeaderAt(await ChangeAsync(call.Store, leader, lease, request.Value, context.CancellationToken)) };
    }

    public override async Task<LeaderResponse> Leader(LeaderRequest request, ServerCallContext context)
    {
        var search = new LockQueueScanner(createCall(context).Store);

        // first is the oldest candidate. otherKey is the oldest ordinary key below the name, which is reported only if there is no
        // candidate.
        var (first, otherKey, revision) = await search.FindFirstAsync(request.Name, context.CancellationToken);
        var leader = first ?? otherKey ?? throw s_noLeader.ToException();
        memory.Reserve(leader.CalculateSize(), context, Rejection.NoMemory);
        return new() { Header = node.HeaderAt(revision), Kv = leader };
    }

    public override async Task Observe(LeaderRequest request, IServerStreamWriter<LeaderResponse> responseStream, ServerCallContext context)
    {
        var store = createCall(context).Store;
        var user = access.FindUser(context);

        // SendAsync flushes each response itself, with a timeout.
        responseStream.WriteOptions = new(WriteFlags.BufferHint);
        while (true)
        {
            try
            {
                await ObserveOneAsync(store, user, request.Name, responseStream, context);
            }
            catch (CompactedException)
            {
                // Changes were compacted before they were read, so the leader is read again.
            }
        }
    }

    public override async Task<ResignResponse> Resign(ResignRequest request, ServerCallContext context)
    {
        var (store, leader) = (createCall(context).Store, request.Leader ?? throw s_noLeaderKey.ToException());
        var (_, revision) = await store.CommitAsync(LockWaiter.Leave(leader.Key, leader.Rev), context.CancellationToken);
        return new() { Header = node.HeaderAt(revision) };
    }

    /// <summary>
    /// Streams the current leader and its value updates. Returns when the leader's key is deleted or, if there is no leader, when a
    /// candidate joins.
    /// </summary>
    private async Task ObserveOneAsync(
        QuorumStore store, AuthUser? user, ByteString name, IServerStreamWriter<LeaderResponse> responseStream, ServerCallContext context)
    {
        var token = context.CancellationToken;
        var (key, isCandidate, revision) = await SendLeaderAsync(store, name, responseStream, context);

        // If a candidate leads, watch only its key. Otherwise watch all keys of the election, to notice the first candidate.
        var keys = isCandidate ? new KeyInterval(key!.Memory, default) : LockWaiter.AllKeys(name);
        await foreach (var changes in store.WatchAsync(new StoreWatchRequest(keys, revision + 1), token))
        {
            access.CheckStream(user, keys);
            if (key is null) return;
            foreach (var change in changes.Changes)
            {
                // Return, so that the leader is read again, in two cases: a candidate was reported and its key is no longer a candidate's
                // key, or an ordinary key was reported and a real candidate has appeared.
                if (isCandidate != LockWaiterKey.Matches(name, change.Key.Span, change.Entry?.Lease ?? 0)) return;
                if (!change.Key.Span.SequenceEqual(key.Span)) continue;
                if (change.Entry is not { } entry) return;
                await SendAsync(new() { Header = node.HeaderAt(changes.Revision), Kv = entry.ToMessage() }, responseStream, context);
            }
        }
    }

    /// <summary>Sends the current leader, if there is one. Returns only its key, so that an idle stream does not hold the value.</summary>
    private async Task<(ByteString? Key, bool IsCandidate, long Revision)> SendLeaderAsync(
        QuorumStore store, ByteString name, IServerStreamWriter<LeaderResponse> responseStream, ServerCallContext context)
    {
        var (first, otherKey, revision) = await new LockQueueScanner(store).FindFirstAsync(name, context.CancellationToken);
        if ((first ?? otherKey) is not { } leader) return (null, false, revision);
        await SendAsync(new() { Header = node.HeaderAt(revision), Kv = leader }, responseStream, context);
        return (leader.Key, first is not null, revision);
    }

    private async Task SendAsync(LeaderResponse response, IServerStreamWriter<LeaderResponse> responseStream, ServerCallContext context)
    {
        using var reservation = memory.ReserveUntilDisposed(response.CalculateSize(), context, Rejection.NoMemory);
        var call = ClientCall.Of(context);
        using var exemption = call.ExemptBuffers(reservation?.SizeBytes ?? 0);
        await responseStream.WriteAsync(response);
        await clients.WriteAsync(call, rest: default, reservation);
    }

    private static async Task<long> ChangeAsync(
        QuorumStore store, LeaderKey leader, long lease, ByteString value, CancellationToken cancellationToken)
    {
        var (change, revision) = await store.CommitAsync(LockWaiter.Change(leader.Key, leader.Rev, lease, value), cancellationToken);
        return change.Succeeded ? revision : throw s_notLeader.ToException();
    }
}
