using System.Text;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

/// <summary>A call to etcd's KV or Lease service.</summary>
internal sealed record KeyValueCall(string Method, IMessage Request, MessageParser Parser)
{
    /// <summary>The range_end that selects all keys from the start key onwards.</summary>
    public const string ToTheEnd = "\0";

    public static implicit operator KeyValueCall(RangeRequest range) => new("/etcdserverpb.KV/Range", range, RangeResponse.Parser);

    public static implicit operator KeyValueCall(PutRequest put) => new("/etcdserverpb.KV/Put", put, PutResponse.Parser);

    public static implicit operator KeyValueCall(DeleteRangeRequest delete) =>
        new("/etcdserverpb.KV/DeleteRange", delete, DeleteRangeResponse.Parser);

    public static implicit operator KeyValueCall(TxnRequest txn) => new("/etcdserverpb.KV/Txn", txn, TxnResponse.Parser);

    public static implicit operator KeyValueCall(CompactionRequest compaction) =>
        new("/etcdserverpb.KV/Compact", compaction, CompactionResponse.Parser);

    public static implicit operator KeyValueCall(LeaseGrantRequest grant) =>
        new("/etcdserverpb.Lease/LeaseGrant", grant, LeaseGrantResponse.Parser);

    public static implicit operator KeyValueCall(LeaseRevokeRequest revoke) =>
        new("/etcdserverpb.Lease/LeaseRevoke", revoke, LeaseRevokeResponse.Parser);

    public static implicit operator KeyValueCall(LeaseTimeToLiveRequest request) =>
        new("/etcdserverpb.Lease/LeaseTimeToLive", request, LeaseTimeToLiveResponse.Parser);

    public static implicit operator KeyValueCall(LeaseLeasesRequest request) =>
        new("/etcdserverpb.Lease/LeaseLeases", request, LeaseLeasesResponse.Parser);

    public static ByteString Bytes(string text) => ByteString.CopyFrom(text, Encoding.Latin1);

    public static PutRequest Put(string key, string value = "v") => new() { Key = Bytes(key), Value = Bytes(value) };

    public static RangeRequest Get(string key, string rangeEnd = "", long revision = 0) =>
        new() { Key = Bytes(key), RangeEnd = Bytes(rangeEnd), Revision = revision };

    public static DeleteRangeRequest Delete(string key, string rangeEnd = "") => new() { Key = Bytes(key), RangeEnd = Bytes(rangeEnd) };

    public static CompactionRequest Compact(long revision, bool physical = false) => new() { Revision = revision, Physical = physical };

    /// <summary>
    /// A transaction without comparisons. The operations are PutRequests, RangeRequests, DeleteRangeRequests and TxnRequests.
    /// </summary>
    public static TxnRequest Do(params IMessage[] operations) => new() { Success = { operations.Select(Operation) } };

    /// <summary>A transaction with the operations in its failure branch. It has no comparisons, so they never run.</summary>
    public static TxnRequest Else(params IMessage[] operations) => new() { Failure = { operations.Select(Operation) } };

    public static RequestOp Operation(IMessage request) => request switch
    {
        RangeRequest range => new RequestOp { RequestRange = range },
        PutRequest put => new RequestOp { RequestPut = put },
        DeleteRangeRequest delete => new RequestOp { RequestDeleteRange = delete },
        TxnRequest txn => new RequestOp { RequestTxn = txn },
        _ => throw new ArgumentException($"not a txn operation: {request.Descriptor.Name}", nameof(request)),
    };

    public override string ToString()
    {
        var text = Request.ToString()!;
        return $"{Method[(Method.LastIndexOf('/') + 1)..]} {(text.Length > 800 ? text[..800] + "…" : text)}";
    }
}
