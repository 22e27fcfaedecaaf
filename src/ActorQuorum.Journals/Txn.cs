using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;
using static ActorQuorum.Etcd.Compare.Types;

namespace ActorQuorum.Journals;

/// <summary>Builds the parts of transactions.</summary>
internal static class Txn
{
    public const int MaxFlatOperations = TxnFields.OperationLimit;

    /// <summary>A nested transaction may use the part of the limit that its parent leaves.</summary>
    private const int GroupSize = MaxFlatOperations / 2;

    public static Compare ModifiedAt(ByteString key, long revision) =>
        new() { Key = key, Target = CompareTarget.Mod, Result = CompareResult.Equal, ModRevision = revision };

    public static Compare ModifiedBefore(ByteString key, long revision) =>
        new() { Key = key, Target = CompareTarget.Mod, Result = CompareResult.Less, ModRevision = revision };

    public static Compare Exists(ByteString key) =>
        new() { Key = key, Target = CompareTarget.Create, Result = CompareResult.Greater, CreateRevision = 0 };

    public static Compare CreatedAt(ByteString key, long revision) =>
        new() { Key = key, Target = CompareTarget.Create, Result = CompareResult.Equal, CreateRevision = revision };

    /// <summary>Values compare by their bytes, and a record begins with its head. That of an erasure is above all others.</summary>
    public static Compare HasHeadTo(ByteString key, long head) =>
        new() { Key = key, Target = CompareTarget.Value, Result = CompareResult.Less, Value = Head.Encode(head + 1) };

    public static Compare HasHeadFrom(ByteString key, long head) => new()
    {
        Key = key, Target = CompareTarget.Value, Result = CompareResult.Greater,
        Value = ByteString.CopyFrom([.. Head.Encode(head - 1).Span, .. Enumerable.Repeat(byte.MaxValue, 2 * sizeof(long))]),
    };

    public static RequestOp Get(ByteString key) => new() { RequestRange = new() { Key = key } };

    public static RequestOp Put(ByteString key, ByteString value) => new() { RequestPut = new() { Key = key, Value = value } };

    public static RequestOp Delete(ByteString key) => new() { RequestDeleteRange = new() { Key = key } };

    public static RequestOp Delete(KeyInterval keys) =>
        new() { RequestDeleteRange = new() { Key = Wrap(keys.Start), RangeEnd = Wrap(keys.RangeEnd) } };

    public static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    /// <summary>Returns the operations, in nested transactions if there are too many for one. At most 4,096 fit.</summary>
    public static IEnumerable<RequestOp> Fit(List<RequestOp> operations) => operations.Count <= MaxFlatOperations
        ? operations
        : operations.Chunk(GroupSize).Select(group => new RequestOp { RequestTxn = new() { Success = { group } } });
}
