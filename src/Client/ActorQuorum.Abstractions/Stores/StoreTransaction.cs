using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>
/// A set of writes that are applied atomically, in one revision, if all conditions are true. Build it with the fluent methods, and pass it
/// to <c>QuorumStore.CommitAsync</c>.
/// </summary>
/// <remarks>
/// A transaction can have up to 128 conditions and 128 writes, and can write each key only once. Keys and values are copied when they are
/// added.
/// </remarks>
public sealed class StoreTransaction
{
    /// <summary>etcd's limit for the comparisons, and for the operations of each branch.</summary>
    internal const int MaxOperations = 128;

    private List<(int Index, StoreCondition Condition)>? _unresolved;

    internal TxnRequest Request { get; } = new();

    /// <summary>Requires that this process still holds a lock, a leadership or a leased key.</summary>
    /// <param name="condition">The condition, such as <c>held.StillHeld</c>. That of a lock counts as two conditions.</param>
    /// <returns>This transaction.</returns>
    public StoreTransaction When(StoreCondition condition)
    {
        ArgumentNullException.ThrowIfNull(condition);
        if (condition.ResolveAsync is not null) (_unresolved ??= []).Add((Request.Compare.Count, condition));
        Request.Compare.Add(condition.Compares);
        return this;
    }

    /// <summary>Requires that a key exists.</summary>
    /// <param name="key">The key.</param>
    /// <returns>This transaction.</returns>
    public StoreTransaction WhenPresent(Bytes key) => When(new(new Compare
    {
        Key = Copy(key), Target = Compare.Types.CompareTarget.Create, CreateRevision = 0, Result = Compare.Types.CompareResult.NotEqual,
    }));

    /// <summary>Requires that a key does not exist.</summary>
    /// <param name="key">The key.</param>
    /// <returns>This transaction.</returns>
    public StoreTransaction WhenMissing(Bytes key) => When(new(StoreCondition.CreatedAt(Copy(key), 0)));

    /// <summary>Requires that a key has a certain value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <returns>This transaction.</returns>
    public StoreTransaction WhenValue(Bytes key, Bytes value) =>
        When(new(new Compare { Key = Copy(key), Target = Compare.Types.CompareTarget.Value, Value = Copy(value) }));

    /// <summary>Requires that a key has not changed since it was read.</summary>
    /// <param name="key">The key.</param>
    /// <param name="modRevision">The <see cref="StoreEntry.ModRevision"/> that was read, or 0 if the key did not exist.</param>
    /// <returns>This transaction.</returns>
    public StoreTransaction WhenUnchanged(Bytes key, long modRevision) => When(new(StoreCondition.ModifiedAt(Copy(key), modRevision)));

    /// <summary>Writes a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="lease">The lease to attach the key to, or 0 for none. The transaction fails if the lease does not exist.</param>
    /// <returns>This transaction.</returns>
    public StoreTransaction Put(Bytes key, Bytes value, long lease = 0)
    {
        Request.Success.Add(new RequestOp { RequestPut = new() { Key = Copy(key), Value = Copy(value), Lease = lease } });
        return this;
    }

    /// <summary>Deletes a key, if it exists.</summary>
    /// <param name="key">The key.</param>
    /// <returns>This transaction.</returns>
    public StoreTransaction Delete(Bytes key)
    {
        Request.Success.Add(new RequestOp { RequestDeleteRange = new() { Key = Copy(key) } });
        return this;
    }

    /// <summary>Builds a compare-and-swap that keeps the key's lease.</summary>
    internal static StoreTransaction CompareAndSet(Bytes key, long modRevision, Bytes value)
    {
        var transaction = new StoreTransaction().WhenUnchanged(key, modRevision).Put(key, value);

        // The store rejects ignore_lease for a missing key. With any revision but 0, the put runs only if the key exists.
        transaction.Request.Success[0].RequestPut.IgnoreLease = modRevision != 0;
        return transaction;
    }

    /// <summary>Returns the request to send, after the requests that any of its conditions needs first.</summary>
    internal async ValueTask<TxnRequest> ResolveAsync(CancellationToken cancellationToken)
    {
        if (_unresolved is null) return Request;
        var request = Request.Clone();
        foreach (var (index, condition) in _unresolved.ToArray())
            request.Compare[index] = await condition.ResolveAsync!(cancellationToken).AnyContext();
        return request;
    }

    private static ByteString Copy(Bytes bytes) => ByteString.CopyFrom(bytes.Span);
}
