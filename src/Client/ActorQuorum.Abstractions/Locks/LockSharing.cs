using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// The sharing mode of a lock request: exclusive, reader, or semaphore with a number of slots. Only earlier waiters can block a request, so
/// waiting is fair.
/// </summary>
/// <param name="MaxHolders">The maximum number of concurrent holders that the waiter allows, including itself.</param>
/// <param name="IsReader">Whether the waiter is a reader, which other readers do not block.</param>
internal sealed record LockSharing(int MaxHolders, bool IsReader)
{
    public static LockSharing Exclusive { get; } = new(MaxHolders: 1, IsReader: false);

    public static LockSharing AmongReaders { get; } = new(MaxHolders: 1, IsReader: true);

    /// <summary>Whether the earlier waiter with this key counts against the limit.</summary>
    public bool IsBlockedBy(ByteString key) => !IsReader || !LockWaiterKey.IsReader(key.Span);

    /// <summary>
    /// Returns the number of free slots, given the keys of the blocking waiters. The lowest limit among them applies, so that no holder
    /// ever shares the lock with more holders than it allowed.
    /// </summary>
    public int CountFreeSlots(IReadOnlyCollection<ByteString> blockers) => blockers.Count >= MaxHolders
        ? MaxHolders - blockers.Count
        : blockers.Select(key => LockWaiterKey.GetMaxHolders(key.Span)).Append(MaxHolders).Min() - blockers.Count;
}
