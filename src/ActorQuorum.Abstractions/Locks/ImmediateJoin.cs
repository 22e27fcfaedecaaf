using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>Implements a try-lock with a zero timeout: it joins the lock queue only if a slot is free.</summary>
/// <remarks>
/// If every caller joined and then left on failure, the keys of the failed callers would block each other, and under contention nobody
/// would acquire a free lock. This class therefore counts the free slots first, and claims the last slot with a transaction that fails if
/// another waiter has joined since.
/// </remarks>
internal sealed class ImmediateJoin(QuorumStore store, CandidateQueue queue)
{
    private const int MaxRaces = 8;

    private readonly CandidateSearch _search = new(store);

    /// <summary>
    /// Joins the queue, or returns null if no slot is free. The caller must still check whether the new waiter holds the lock.
    /// </summary>
    public async Task<JoinedCandidate?> TryAsync(
        ByteString name, ByteString key, long lease, ByteString value, LockSharing sharing, CancellationToken cancellationToken)
    {
        for (var race = 0; race < MaxRaces; race++)
        {
            var (places, revision) = await CountFreePlacesAsync(name, sharing, cancellationToken).AnyContext();
            if (places <= 0) return null;
            if (places > 1 || sharing.IsReader) break;

            // Several callers may have seen the last free slot, but only one of them may join.
            var request = Candidate.JoinIfNoneNewer(name, key, lease, value, revision);
            var (response, joinedAt) = await store.CommitAsync(request, cancellationToken).AnyContext();
            if (response.Succeeded) return JoinedCandidate.Read(name, key, value, response, joinedAt);

            // Unrelated keys under the name also fail the condition. In that case, join unconditionally.
            if (!response.Responses[0].ResponseRange.Kvs.Any(other => CandidateKey.Matches(name, other))) break;
            if (sharing == LockSharing.None) return null;
        }

        return await queue.JoinAsync(name, key, lease, value, cancellationToken).AnyContext();
    }

    private async Task<(int Places, long Revision)> CountFreePlacesAsync(ByteString name, LockSharing sharing, CancellationToken token)
    {
        if (sharing == LockSharing.None)
        {
            var request = Candidate.First(name);
            request.KeysOnly = true;
            var (oldest, readAt) = await store.RangeAsync(request, token).AnyContext();
            if (oldest.Kvs.Count == 0) return (1, readAt);
            if (CandidateKey.Matches(name, oldest.Kvs[0])) return (0, readAt);
        }

        List<ByteString> others = [];
        var revision = await _search.VisitAsync(name, long.MaxValue, other => others.Add(other.Key), token).AnyContext();
        return (sharing.CountFreePlaces(others.FindAll(sharing.IsBlockedBy)), revision);
    }
}
