using System.Text;
using ActorQuorum.Etcd;
using Google.Protobuf;
using static ActorQuorum.Etcd.Compare.Types;

namespace ActorQuorum.Tests.StateMachine.Transactions;

/// <summary>Shorthand for building transactions and formatting their responses.</summary>
internal static class Txns
{
    /// <summary>The range_end that selects the start key and all keys after it.</summary>
    public const string ToTheEnd = "\0";

    public static ByteString Bytes(string text) => ByteString.CopyFrom(text, Encoding.Latin1);

    public static TxnRequest Do(params RequestOp[] operations) => Txn([], operations);

    public static TxnRequest Txn(Compare[] compares, RequestOp[] success, params RequestOp[] failure) =>
        new() { Compare = { compares }, Success = { success }, Failure = { failure } };

    public static RequestOp Nested(params RequestOp[] operations) => Nested([], operations);

    public static RequestOp Nested(Compare[] compares, RequestOp[] success, params RequestOp[] failure) =>
        new() { RequestTxn = Txn(compares, success, failure) };

    /// <summary>A nested transaction with an empty success branch.</summary>
    public static RequestOp Else(params RequestOp[] operations) => Nested([], [], operations);

    public static RequestOp Put(string key, string value = "v", bool wantsPrevious = false, long lease = 0) =>
        new() { RequestPut = new PutRequest { Key = Bytes(key), Value = Bytes(value), PrevKv = wantsPrevious, Lease = lease } };

    public static RequestOp Get(string key, string rangeEnd = "", long revision = 0) =>
        new() { RequestRange = new RangeRequest { Key = Bytes(key), RangeEnd = Bytes(rangeEnd), Revision = revision } };

    public static RequestOp Delete(string key, string rangeEnd = "", bool wantsPrevious = false) =>
        new() { RequestDeleteRange = new DeleteRangeRequest { Key = Bytes(key), RangeEnd = Bytes(rangeEnd), PrevKv = wantsPrevious } };

    public static Compare Version(string key, CompareResult result, long version, string rangeEnd = "") =>
        new() { Key = Bytes(key), RangeEnd = Bytes(rangeEnd), Target = CompareTarget.Version, Result = result, Version = version };

    public static Compare Created(string key, CompareResult result, long revision, string rangeEnd = "") =>
        new() { Key = Bytes(key), RangeEnd = Bytes(rangeEnd), Target = CompareTarget.Create, Result = result, CreateRevision = revision };

    public static Compare Modified(string key, CompareResult result, long revision, string rangeEnd = "") =>
        new() { Key = Bytes(key), RangeEnd = Bytes(rangeEnd), Target = CompareTarget.Mod, Result = result, ModRevision = revision };

    public static Compare Value(string key, CompareResult result, string value, string rangeEnd = "") =>
        new() { Key = Bytes(key), RangeEnd = Bytes(rangeEnd), Target = CompareTarget.Value, Result = result, Value = Bytes(value) };

    public static Compare Lease(string key, CompareResult result, long lease, string rangeEnd = "") =>
        new() { Key = Bytes(key), RangeEnd = Bytes(rangeEnd), Target = CompareTarget.Lease, Result = result, Lease = lease };

    /// <summary>
    /// Formats a response as one line. A key appears as key=value/create/mod/version, and a header's revision follows an @.
    /// </summary>
    public static string FormatResponse(TxnResponse response) =>
        $"{(response.Succeeded ? "then" : "else")}{string.Concat(response.Responses.Select(part => "; " + FormatResponse(part)))}";

    private static string FormatResponse(ResponseOp part) => part.ResponseCase switch
    {
        ResponseOp.ResponseOneofCase.ResponseRange =>
            $"get@{part.ResponseRange.Header.Revision} {part.ResponseRange.Count}{FormatResponse(part.ResponseRange.Kvs)}",
        ResponseOp.ResponseOneofCase.ResponsePut =>
            $"put@{part.ResponsePut.Header.Revision}{(part.ResponsePut.PrevKv is { } previous ? FormatResponse([previous]) : "")}",
        ResponseOp.ResponseOneofCase.ResponseDeleteRange =>
            $"del@{part.ResponseDeleteRange.Header.Revision} {part.ResponseDeleteRange.Deleted}"
            + $"{FormatResponse(part.ResponseDeleteRange.PrevKvs)}",
        ResponseOp.ResponseOneofCase.ResponseTxn => $"txn@{part.ResponseTxn.Header.Revision} ({FormatResponse(part.ResponseTxn)})",
        _ => "nothing",
    };

    private static string FormatResponse(IEnumerable<KeyValue> found) => string.Concat(found.Select(kv =>
        $" {kv.Key.ToStringUtf8()}={kv.Value.ToStringUtf8()}/{kv.CreateRevision}/{kv.ModRevision}/{kv.Version}"));
}
