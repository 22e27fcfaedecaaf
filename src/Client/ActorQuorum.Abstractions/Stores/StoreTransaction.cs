using ActorQuorum.Etcd;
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
    internal TxnRequest Request { get; } = new();

    /// <summary>Requires that a key exists.</summary>
    /// <param name="key">The key.</param>
    /// <returns>This transaction.</returns>
    public StoreTransaction WhenPresent(Bytes key) =>
        When(key, new() { Target = Compare.Types.CompareTarget.Create, CreateRevision = 0, Result = Compare.Types.CompareResult.NotEqual });

    /// <summary>Requires that a key does not exist.</summary>
    /// <param name="key">The key.</param>
    /// <returns>This transaction.</returns>
    public StoreTransaction WhenMissing(Bytes key) => When(key, new() { Target = Compare.Types.CompareTarget.Create, CreateRevision = 0 });

    /// <summary>Requires that a key has a certain value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <returns>This transaction.</returns>
    public StoreTransaction WhenValue(Bytes key, Bytes value) =>
        When(key, new() { Target = Compare.Types.CompareTarget.Value, Value = Copy(value) });

    /// <summary>Requires that a key has not changed since it was read.</summary>
    /// <param name="key">The key.</param>
    /// <param name="modRevision">The <see cref="StoreEntry.ModRevision"/> that was read, or 0 if the key did not exist.</param>
    /// <returns>This transaction.</returns>
    public StoreTransaction WhenUnchanged(Bytes key, long modRevision) =>
        When(key, new() { Target = Compare.Types.CompareTarget.Mod, ModRevision = modRevision });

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

    private static ByteString Copy(Bytes bytes) => ByteString.CopyFrom(bytes.Span);

    private StoreTransaction When(Bytes key, Compare condition)
    {
        condition.Key = Copy(key);
        Request.Compare.Add(condition);
        return this;
    }
}
