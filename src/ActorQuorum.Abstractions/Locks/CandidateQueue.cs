using ActorQuorum.Commands;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>The queue of candidates for a lock or an election. Each candidate watches only its own key and its predecessor's.</summary>
internal sealed class CandidateQueue(QuorumStore store)
{
    private readonly CandidateSearch _search = new(store);

    /// <summary>Adds a candidate, or returns the existing one. If the call is cancelled, the candidate may still be added.</summary>
    public async Task<JoinedCandidate> JoinAsync(
        ByteString name, ByteString key, long lease, ByteString value, CancellationToken cancellationToken)
    {
        var request = Candidate.Join(name, key, lease, value);
        var (response, revision) = await store.CommitAsync(request, cancellationToken).AnyContext();
        return JoinedCandidate.Read(name, key, value, response, revision);
    }

    /// <summary>Waits until a candidate is first.</summary>
    /// <returns>The store's revision at that time; null if the candidate's key was deleted.</returns>
    public async Task<long?> WaitAsync(JoinedCandidate joined, CancellationToken cancellationToken)
    {
        var candidate = joined.Candidate;
        var (position, revision) = (joined.Position, joined.Revision);
        if (position is null) (position, revision) = await store.RangeAsync(candidate.QueryPosition(), cancellationToken).AnyContext();
        while (true)
        {
            joined = await _search.SkipOtherKeysAsync(joined with { Position = position, Revision = revision }, cancellationToken)
                .AnyContext();
            if (!candidate.TryReadPosition(joined.Position!, out var predecessor)) return null;
            if (predecessor is null) return joined.Revision;

            // Ending the watches takes a while, so the next holder does not wait for it.
            var watches = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            try
            {
                await WaitForEitherDeleteAsync(predecessor, candidate.Key, joined.Revision, watches.Token).AnyContext();
                (position, revision) = await store.RangeAsync(candidate.QueryPosition(), cancellationToken).AnyContext();
            }
            finally
            {
                Scheduler.Detach(EndAsync, watches);
            }
        }
    }

    private static async Task EndAsync(CancellationTokenSource watches)
    {
        using (watches) await watches.SignalAsync().AnyContext();
    }

    private async Task WaitForEitherDeleteAsync(
        ByteString firstKey, ByteString secondKey, long afterRevision, CancellationToken cancellationToken)
    {
        try
        {
            var completed = await Task.WhenAny(
                    WaitForDeleteAsync(firstKey, afterRevision, cancellationToken),
                    WaitForDeleteAsync(secondKey, afterRevision, cancellationToken)).AnyContext();
            await completed.AnyContext();
        }
        catch (CompactedException)
        {
            // The watch may have missed a delete. That is harmless, because the caller reads the candidate's position again.
        }
    }

    private async Task WaitForDeleteAsync(ByteString key, long afterRevision, CancellationToken cancellationToken)
    {
        var interval = new KeyInterval(key.Memory, default);
        await foreach (var changes in store.WatchAsync(interval, afterRevision + 1, WatchKind.OfLock, cancellationToken).AnyContext())
        {
            // A key that was overwritten without its lease has left the queue too.
            if (changes.Changes[0].Entry is not { } entry || !CandidateKey.IsNamedAfter(key.Span, entry.Lease)) return;
        }
    }
}
