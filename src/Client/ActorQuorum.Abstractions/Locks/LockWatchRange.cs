using ActorQuorum.Commands;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// The key range of a <see cref="LockQueueWatch"/>: from NAME/- to NAME/g, followed by a zero byte and the lease ID of the watch's waiters.
/// </summary>
/// <remarks>
/// The range contains the keys of all waiters, like <see cref="LockQueueScanner.GetKeys"/>. The lease ID at its end is a hint, with which a
/// node wakes only the next holder of a lock instead of every waiting process. etcd sees an ordinary range.
/// </remarks>
internal static class LockWatchRange
{
    private static ReadOnlySpan<byte> EndMarker => "/g\0"u8;

    /// <summary>Returns the start that a waiter's key shares with all keys of the same lease in its queue: NAME/LEASE.</summary>
    public static ByteString GetOwner(LockWaiter waiter)
    {
        var dash = waiter.Key.Span.LastIndexOf((byte)'-');
        return dash > waiter.Name.Length + 1 ? UnsafeByteOperations.UnsafeWrap(waiter.Key.Memory[..dash]) : waiter.Key;
    }

    public static KeyInterval Create(LockWaiter waiter)
    {
        byte[] end = [.. waiter.Name.Span, .. EndMarker, .. GetOwner(waiter).Span[(waiter.Name.Length + 1)..]];
        return new(LockQueueScanner.GetKeys(waiter.Name).Start, end);
    }

    /// <summary>Returns the lock's name if <see cref="Create"/> has made the range, and otherwise null.</summary>
    public static ByteString? FindName(KeyInterval keys)
    {
        if (keys.Start.Span is not [.. var name, (byte)'/', (byte)'-']) return null;
        var end = keys.RangeEnd.Span;
        return end.StartsWith(name) && end[name.Length..].StartsWith(EndMarker) ? ByteString.CopyFrom(name) : null;
    }

    /// <summary>Returns NAME/LEASE if <see cref="Create"/> has made the range, and otherwise null.</summary>
    public static byte[]? FindOwner(KeyInterval keys) =>
        FindName(keys) is { } name ? [.. name.Span, (byte)'/', .. keys.RangeEnd.Span[(name.Length + EndMarker.Length)..]] : null;
}
