using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Stores;
using Google.Protobuf;
using static ActorQuorum.Etcd.Compare.Types;

namespace ActorQuorum.Journals;

/// <summary>Builds the comparisons and operations of the etcd-style transactions that the journal sends.</summary>
internal static class Txn
{
    public const int MaxFlatOperations = StoreTransaction.MaxOperations;

    public static Compare ModifiedBefore(ByteString key, long revision) =>
        new() { Key = key, Target = CompareTarget.Mod, Result = CompareResult.Less, ModRevision = revision };

    /// <summary>
    /// Tests that a persistence ID's highest sequence number is at most <paramref name="head"/>. A byte comparison works because the
    /// <see cref="IdRecord"/> begins with that number. The record of an ID that is being erased compares above all others.
    /// </summary>
    public static Compare HasHeadAtMost(ByteString key, long head) =>
        new() { Key = key, Target = CompareTarget.Value, Result = CompareResult.Less, Value = Head.Encode(head + 1) };

    /// <summary>
    /// Tests that the highest sequence number is at least <paramref name="head"/>. etcd has no "greater or equal", so it compares with the
    /// previous number followed by 0xFF bytes, which exceeds every record with that number.
    /// </summary>
    public static Compare HasHeadAtLeast(ByteString key, long head) => new()
    {
        Key = key, Target = CompareTarget.Value, Result = CompareResult.Greater,
        Value = ByteString.CopyFrom([.. Head.Encode(head - 1).Span, .. Enumerable.Repeat(byte.MaxValue, 2 * sizeof(long))]),
    };

    public static RequestOp Put(ByteString key, ByteString value) => new() { RequestPut = new() { Key = key, Value = value } };

    public static RequestOp Delete(ByteString key) => new() { RequestDeleteRange = new() { Key = key } };

    public static RequestOp Delete(KeyInterval keys) =>
        new() { RequestDeleteRange = new() { Key = Wrap(keys.Start), RangeEnd = Wrap(keys.RangeEnd) } };

    public static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);
}
