using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>How a candidate shares a name with those that joined before it. Later ones never matter, so waiting is fair.</summary>
/// <param name="MaxHolders">The most holders that the candidate allows, including itself.</param>
/// <param name="IsReader">Whether earlier readers are not in its way.</param>
internal sealed record LockSharing(int MaxHolders, bool IsReader)
{
    public static LockSharing None { get; } = new(MaxHolders: 1, IsReader: false);

    public static LockSharing AmongReaders { get; } = new(MaxHolders: 1, IsReader: true);

    /// <summary>Whether an earlier candidate is in the way.</summary>
    public bool IsBlockedBy(ByteString key) => !IsReader || !CandidateKey.IsOfReader(key.Span);

    /// <summary>The lowest limit of all applies, so no holder ever has more company than it has allowed.</summary>
    public int CountFreePlaces(IReadOnlyCollection<ByteString> inWay) => inWay.Count >= MaxHolders
        ? MaxHolders - inWay.Count
        : inWay.Select(key => CandidateKey.GetMaxHolders(key.Span)).Append(MaxHolders).Min() - inWay.Count;
}

/// <summary>The queue of a semaphore or of readers. A waiter lists the candidates in its way, and then watches them leave.</summary>
internal sealed class SharedQueue(QuorumStore store)
{
    private readonly CandidateSearch _search = new(store);

    /// <summary>Whether a candidate holds the lock without waiting.</summary>
    public async Task<bool> IsAdmittedAsync(Candidate candidate, LockSharing sharing, CancellationToken cancellationToken)
    {
        var (inWay, _) = await ListInWayAsync(candidate, sharing, cancellationToken).AnyContext();
        return inWay is not null && sharing.CountFreePlaces(inWay) > 0;
    }

    /// <summary>Waits until a candidate holds the lock. Returns false if its key was deleted.</summary>
    public async Task<bool> WaitAsync(Candidate candidate, LockSharing sharing, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (inWay, revision) = await ListInWayAsync(candidate, sharing, cancellationToken).AnyContext();
            if (inWay is null) return false;
            if (sharing.CountFreePlaces(inWay) > 0) return true;
            try
            {
                var keys = CandidateSearch.GetKeys(candidate.Name);
                await foreach (var changes in store.WatchAsync(keys, revision + 1, WatchKind.OfLock, cancellationToken).AnyContext())
                {
                    foreach (var change in changes.Changes.Where(HasLeft))
                    {
                        if (change.Key.ToByteString() == candidate.Key) return false;
                        inWay.Remove(change.Key.ToByteString());
                    }

                    if (sharing.CountFreePlaces(inWay) > 0) return true;
                }
            }
            catch (CompactedException)
            {
                // The next list has the changes that the watch has missed.
            }
        }
    }

    private static bool HasLeft(StoreChange change) =>
        change.Entry is not { } entry || !CandidateKey.IsNamedAfter(change.Key.Span, entry.Lease);

    /// <returns>The keys, or null if the candidate itself is gone, and the revision of the first page.</returns>
    private async Task<(HashSet<ByteString>? Keys, long Revision)> ListInWayAsync(
        Candidate candidate, LockSharing sharing, CancellationToken cancellationToken)
    {
        HashSet<ByteString> inWay = [];
        var hasOwnKey = false;
        var revision = await _search.VisitAsync(
            candidate.Name, candidate.CreateRevision,
            other =>
            {
                if (other.Key == candidate.Key) hasOwnKey = true;
                else if (sharing.IsBlockedBy(other.Key)) inWay.Add(other.Key);
            },
            cancellationToken).AnyContext();
        return (hasOwnKey ? inWay : null, revision);
    }
}
