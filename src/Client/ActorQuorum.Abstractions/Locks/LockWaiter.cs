using System.Globalization;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Locks;

/// <summary>
/// One entry in the queue of a lock or an election, which is either waiting or holding the lock. This type also builds the etcd requests
/// that <see cref="LockQueue"/> and the lock and election services send.
/// </summary>
/// <remarks>
/// This is etcd's lock recipe. Each waiter creates a leased key under NAME/, and the key with the lowest create revision holds the lock (or
/// is the leader). The others wait until the older keys are deleted.
/// </remarks>
/// <param name="Name">The name of the lock or the election.</param>
/// <param name="Key">The waiter's key. It is deleted when the client's lease expires or is revoked.</param>
/// <param name="CreateRevision">The revision that created the key. It increases with each new holder.</param>
internal sealed record LockWaiter(ByteString Name, ByteString Key, long CreateRevision)
{
    private const byte Separator = (byte)'/';

    public LockSharing Sharing { get; init; } = LockSharing.Exclusive;

    /// <summary>NAME/LEASE, the start that <see cref="Key"/> shares with all keys of the same lease in the queue.</summary>
    public ByteString Prefix => Key.Span.LastIndexOf((byte)'-') is var dash && dash > Name.Length + 1
        ? UnsafeByteOperations.UnsafeWrap(Key.Memory[..dash])
        : Key;

    /// <summary>Returns the name of the lock that a <see cref="Prefix"/> belongs to.</summary>
    public static ByteString GetName(ByteString prefix) =>
        UnsafeByteOperations.UnsafeWrap(prefix.Memory[..Math.Max(0, prefix.Span.LastIndexOf(Separator))]);

    /// <summary>
    /// Builds the key NAME/LEASE, with the lease ID in hexadecimal. This matches etcd's Go client, so both can compete for the same lock.
    /// Waiters that share a lease each append a different suffix from <see cref="LockWaiterKey.CreateSuffix"/>.
    /// </summary>
    public static ByteString CreateKey(ByteString name, long lease, string uniqueSuffix = "")
    {
        var suffix = string.Create(CultureInfo.InvariantCulture, $"{lease:x}{uniqueSuffix}");
        return ByteString.CopyFrom([.. name.Span, Separator, .. Encoding.ASCII.GetBytes(suffix)]);
    }

    public static KeyInterval AllKeys(ByteString name) => new(Concat(name, [Separator]), Concat(name, [Separator + 1]));

    public static byte[] Concat(ByteString name, ReadOnlySpan<byte> end) => [.. name.Span, .. end];

    /// <summary>Builds a transaction that adds a waiter and reads the queue, if it is short. An existing key is left unchanged.</summary>
    /// <remarks>
    /// <para>Every member executes the read, so it is in key order and stops at its limit. A sorted read would scan the whole queue.</para>
    /// <para>If <paramref name="isPatient"/> is true, the caller wants an exclusive lock and will wait long for it, so the leader may delay
    /// the transaction while the lock is taken.</para>
    /// </remarks>
    public static TxnRequest Join(ByteString name, ByteString key, long lease, ByteString value, bool isPatient) => new()
    {
        Compare = { StoreCondition.CreatedAt(key, 0) },
        Success = { Put(key, lease, value), new RequestOp { RequestRange = SelectQueue(name) } },
        Failure = { new RequestOp { RequestRange = new() { Key = key } } },
        AwaitedLock = isPatient ? name : ByteString.Empty,
    };

    /// <summary>
    /// Like <see cref="Join"/> for a new key, but the transaction fails if any key in the queue's range was created after
    /// <paramref name="revision"/>. On failure it reads the newest keys. It scans that whole range.
    /// </summary>
    public static TxnRequest JoinIfNoneNewer(ByteString name, ByteString key, long lease, ByteString value, long revision)
    {
        var newest = SelectNewest(name);
        var allAreOlder = StoreCondition.CreatedAt(newest.Key, revision + 1);
        allAreOlder.RangeEnd = newest.RangeEnd;
        allAreOlder.Result = Compare.Types.CompareResult.Less;
        return new()
        {
            Compare = { allAreOlder },
            Success = { Put(key, lease, value), new RequestOp { RequestRange = newest } },
            Failure = { new RequestOp { RequestRange = newest } },
        };
    }

    /// <summary>Builds a transaction that deletes the key, unless the key has since been deleted or re-created.</summary>
    public static TxnRequest Leave(ByteString key, long createRevision) => new()
    {
        Compare = { StoreCondition.CreatedAt(key, createRevision) },
        Success = { new RequestOp { RequestDeleteRange = new() { Key = key } } },
    };

    /// <summary>Builds a transaction that changes the key's value, unless the key has since been deleted or re-created.</summary>
    /// <remarks>
    /// A key counts as a waiter's only if its name fits its lease (see <see cref="LockWaiterKey.HasLeaseSuffix"/>). The key therefore moves
    /// to <paramref name="lease"/> only if the name still fits, and otherwise keeps its current lease.
    /// </remarks>
    public static TxnRequest Change(ByteString key, long createRevision, long lease, ByteString value) => new()
    {
        Compare = { StoreCondition.CreatedAt(key, createRevision) },
        Success =
        {
            LockWaiterKey.HasLeaseSuffix(key.Span, lease)
                ? Put(key, lease, value)
                : new() { RequestPut = new() { Key = key, Value = value, IgnoreLease = true } },
        },
    };

    /// <summary>Selects the key that was created first. Among many keys, a node selects the first waiter instead.</summary>
    public static RangeRequest First(ByteString name)
    {
        var request = AllKeys(name).ToRequest(limit: 1);
        request.SortTarget = RangeRequest.Types.SortTarget.Create;
        request.SortOrder = RangeRequest.Types.SortOrder.Ascend;
        request.LockName = name;
        return request;
    }

    /// <summary>Builds a transaction that deletes this waiter's key, and fails instead if a blocker's key has been deleted.</summary>
    public TxnRequest LeaveIfBlockedBy(ByteString blocker) =>
        new() { Compare = { StoreCondition.Exists(blocker) }, Success = { new RequestOp { RequestDeleteRange = new() { Key = Key } } } };

    /// <summary>Selects this waiter's key and the keys created before it, newest first. Some may be data rather than waiters.</summary>
    public RangeRequest QueryPosition()
    {
        var request = SelectNewest(Name);
        request.Limit = QueuePosition.GetMaxKeys(Sharing);
        request.MaxCreateRevision = CreateRevision;
        request.LockName = Name;
        return request;
    }

    /// <summary>Watches the keys that leave the queue, for all waiters that have this waiter's lease.</summary>
    public StoreWatchRequest WatchQueue(long fromRevision) =>
        new(LockQueueScanner.GetKeys(Name), fromRevision) { Kind = WatchKind.Lock, WaiterPrefix = Prefix };

    /// <summary>Whether a response starts with this waiter's key, which proves that the waiter was still in the queue.</summary>
    public bool IsFirstKeyOf(RangeResponse response) =>
        response.Kvs is [var own, ..] && own.CreateRevision == CreateRevision && LockWaiterKey.Matches(Name, own);

    private static RangeRequest SelectQueue(ByteString name)
    {
        var request = LockQueueScanner.GetKeys(name).ToRequest(QueuePosition.MaxKeys);
        request.KeysOnly = true;
        return request;
    }

    private static RangeRequest SelectNewest(ByteString name)
    {
        var request = SelectQueue(name);
        request.SortTarget = RangeRequest.Types.SortTarget.Create;
        request.SortOrder = RangeRequest.Types.SortOrder.Descend;
        return request;
    }

    private static RequestOp Put(ByteString key, long lease, ByteString value) =>
        new() { RequestPut = new() { Key = key, Value = value, Lease = lease } };
}
