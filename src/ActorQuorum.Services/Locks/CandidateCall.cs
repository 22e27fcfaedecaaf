using ActorQuorum.Locks;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Locks;

/// <summary>One call to the Lock or Election service, made with the permissions of the calling user.</summary>
internal sealed class CandidateCall(QuorumStore store, ClientCall call, CancellationToken longCallsEnd)
{
    // The TTL of the lease that is granted if the request specifies none. As in etcd, that lease is never renewed.
    private static readonly TimeSpan s_defaultLease = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan s_leaveTimeout = TimeSpan.FromSeconds(5);
    private readonly CandidateQueue _queue = new(store);

    // Whether the client does not know its lease. It then cannot find its key again.
    private bool _ownsLease;

    public QuorumStore Store => store;

    public async Task<long> GetLeaseAsync(long lease, CancellationToken cancellationToken)
    {
        _ownsLease = lease == 0;
        return _ownsLease ? await store.Leases.GrantAsync(s_defaultLease, cancellationToken: cancellationToken) : lease;
    }

    /// <summary>Adds the client to the queue of candidates. Joining again with the same lease reuses the existing key.</summary>
    public Task<JoinedCandidate> JoinAsync(ByteString name, long lease, ByteString value, CancellationToken cancellationToken) =>
        _queue.JoinAsync(name, Candidate.CreateKey(name, lease), lease, value, cancellationToken);

    /// <summary>
    /// Waits until the client is first in the queue. If its lease expires, the call fails with the status
    /// <paramref name="expired"/>. If the wait fails, the client's key is deleted, unless the node stops or withdraws. A client with
    /// its own lease then keeps its place when it retries on another member.
    /// </summary>
    /// <returns>The revision at which the client was found to be first.</returns>
    public async Task<long> WaitAsync(JoinedCandidate joined, Status expired, CancellationToken cancellationToken)
    {
        try
        {
            return await _queue.WaitAsync(joined, cancellationToken) ?? throw expired.ToException();
        }
        catch when (_ownsLease || !(longCallsEnd.IsCancellationRequested || call.IsSentAway))
        {
            await LeaveAsync(joined.Candidate);
            throw;
        }
    }

    /// <summary>Deletes the key even if the call was cancelled. If this fails, the key is deleted when the lease expires.</summary>
    private async Task LeaveAsync(Candidate candidate)
    {
        using var timeout = new CancellationTokenSource(s_leaveTimeout);
        try
        {
            await store.CommitAsync(Candidate.Leave(candidate.Key, candidate.CreateRevision), timeout.Token);
        }
        catch (Exception e) when (e is QuorumException or OperationCanceledException)
        {
            // The caller throws the original error.
        }
    }
}
