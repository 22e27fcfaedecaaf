using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting.Membership;

/// <summary>
/// Reads and updates the list of an Akka.Cluster's <see cref="RemovedMembers"/> in the store, on behalf of one member. Updates use
/// compare-and-swap, and a member can add others only while it is not listed itself, so the two sides of a partition can never remove each
/// other.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="key">The key of the list.</param>
/// <param name="self">This member's id in the list.</param>
internal sealed class RemovalRecord(QuorumStore store, Bytes key, string self)
{
    private volatile RemovedMembers? _lastRead;
    private volatile bool _isSelfRemoved;

    /// <summary>The list that this member last read or wrote.</summary>
    public RemovedMembers Known => _lastRead ?? RemovedMembers.None;

    /// <summary>Called when the user has no permission for the key. The split-brain resolver then relies on its lock alone.</summary>
    public Action? OnDenied { get; init; }

    /// <summary>Reads the list, and adds the given members in one decision unless they are already listed.</summary>
    /// <returns>False if this member was removed. Nothing is written in that case.</returns>
    /// <exception cref="QuorumException">The store did not respond. Retrying is safe.</exception>
    public async Task<bool> TryAddAsync(IReadOnlyCollection<string> members, CancellationToken cancellationToken)
    {
        try
        {
            return await UpdateAsync(members, cancellationToken).ConfigureAwait(false);
        }
        catch (QuorumException error) when (error.IsKeyDenied)
        {
            OnDenied?.Invoke();
            return true;
        }
    }

    private async Task<bool> UpdateAsync(IReadOnlyCollection<string> members, CancellationToken cancellationToken)
    {
        while (!_isSelfRemoved)
        {
            var previous = _lastRead;
            var entry = await store.GetAsync(key, cancellationToken: cancellationToken).ConfigureAwait(false);
            var removed = RemovedMembers.From(entry);

            // This member is removed if it is listed, or if it might have been. Each update of the list is a numbered "decision", and only
            // the latest ones are kept. If one was dropped before this member read it, assume that it named this member.
            if (removed.Contains(self) || removed.LatestDropped > previous?.Latest) _isSelfRemoved = true;
            _lastRead = removed;
            if (_isSelfRemoved) break;

            string[] missing = [.. members.Where(member => !removed.Contains(member))];
            if (missing.Length == 0) return true;
            var next = removed.Add(missing);
            var outcome = await store.CompareAndSetAsync(key, entry?.ModRevision ?? 0, next.ToString(), cancellationToken)
                .ConfigureAwait(false);
            if (!outcome.IsCommitted) continue;
            _lastRead = next;
            return true;
        }

        return false;
    }
}
