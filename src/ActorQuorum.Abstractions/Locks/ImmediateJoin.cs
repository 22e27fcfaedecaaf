using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// Joins a queue for a caller that does not wait, but only if there is a free place. Otherwise refused callers would be in each other's
/// way until they have left again, and nobody would get a free lock.
/// </summary>
internal sealed class ImmediateJoin(QuorumStore store, CandidateQueue queue)
{
    private const int MaxRaces = 8;

    private readonly CandidateSearch _search = new(store);

    /// <summary>Returns null if there is no free place. The queue's usual rules still decide whether a candidate holds the lock.</summary>
    public async Task<JoinedCandidate?> TryAsync(
        ByteString name, ByteString key, long lease, ByteString value, LockSharing sharing, CancellationToken cancellationToken)
    {
        for (var race = 0; race < MaxRaces; race++)
        {
            var (places, revision) = await CountFreePlacesAsync(name, sharing, cancellationToken).AnyContext();
            if (places <= 0) return null;
            if (places > 1 || sharing.IsReader) break;

            // Only one of those who have seen the last place may join.
            var request = Candidate.JoinIfNoneNewer(name, key, lease, value, revision);
            var (response, joinedAt) = await store.CommitAsync(request, cancellationToken).AnyContext();
            if (response.Succeeded) return JoinedCandidate.Read(name, key, value, response, joinedAt);

            // Data and other locks below the name also fail the condition.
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
