using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.KeyValues.Locks;

/// <summary>The queue of candidates for a lock or an election. Each candidate watches only its own key and its predecessor's.</summary>
internal sealed class CandidateQueue(QuorumStore store)
{
    /// <summary>Adds a candidate, or returns the existing one. If the call is cancelled, the candidate may still be added.</summary>
    public async Task<JoinedCandidate> JoinAsync(
        ByteString name, ByteString key, long lease, ByteString value, CancellationToken cancellationToken)
    {
        var request = Candidate.Join(name, key, lease, value);
        var (response, revision) = await store.CommitAsync(request, cancellationToken).ConfigureAwait(false);
        return JoinedCandidate.Read(name, key, value, response, revision);
    }

    /// <summary>Waits until a candidate is first.</summary>
    /// <returns>The store's revision at that time; null if the candidate's key was deleted.</returns>
    public async Task<long?> WaitAsync(JoinedCandidate joined, CancellationToken cancellationToken)
    {
        var candidate = joined.Candidate;
        var (place, revision) = (joined.Place, joined.Revision);
        while (true)
        {
            if (place is null) (place, revision) = await store.RangeAsync(candidate.Place(), cancellationToken).ConfigureAwait(false);
            if (!candidate.TryReadPlace(place, out var before)) return null;
            if (before is null) return revision;
            await EitherDeletedAsync(before, candidate.Key, revision, cancellationToken).ConfigureAwait(false);
            place = null;
        }
    }

    private async Task EitherDeletedAsync(ByteString one, ByteString other, long after, CancellationToken cancellationToken)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            var completed = await Task.WhenAny(DeletedAsync(one, after, ended.Token), DeletedAsync(other, after, ended.Token))
                .ConfigureAwait(false);
            await completed.ConfigureAwait(false);
        }
        catch (CompactedException)
        {
            // The caller reads the keys again.
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
        }
    }

    private async Task DeletedAsync(ByteString key, long after, CancellationToken cancellationToken)
    {
        var interval = new KeyInterval(key.Memory, default);
        await foreach (var changes in store.WatchAsync(interval, after + 1, cancellationToken).ConfigureAwait(false))
            if (changes.Changes[0].IsDelete) return;
    }
}
