using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Client.Watches;

/// <summary>
/// The smallest key range that covers all keys that a write request can change. The client uses it to delay a write only for those starting
/// watches that the write could affect.
/// </summary>
internal sealed class WrittenKeys
{
    private ByteString? _first;
    private ByteString _last = ByteString.Empty;
    private bool _hasNoUpperBound;

    public WrittenKeys(CommandKind kind, ReadOnlySpan<byte> request)
    {
        if (kind == CommandKind.Put) Add(new RequestOp { RequestPut = PutRequest.Parser.ParseFrom(request) });
        if (kind == CommandKind.DeleteRange) Add(new RequestOp { RequestDeleteRange = DeleteRangeRequest.Parser.ParseFrom(request) });
        if (kind == CommandKind.Txn) Add(new RequestOp { RequestTxn = TxnRequest.Parser.ParseFrom(request) });

        // A processor (a command handler on the leader) can write any key. In etcd, a range end of one zero byte means no upper bound.
        if (kind == CommandKind.Process) Add(ByteString.Empty, rangeEnd: ByteString.CopyFrom(0));
    }

    public bool Overlaps(KeyInterval keys)
    {
        if (_first is null || (!_hasNoUpperBound && keys.Start.Span.SequenceCompareTo(_last.Span) > 0)) return false;
        return keys.IsSingle ? keys.Start.Span.SequenceCompareTo(_first.Span) >= 0 : !keys.IsBeyond(_first.Span);
    }

    private void Add(RequestOp operation)
    {
        if (operation.RequestPut is { } put) Add(put.Key, rangeEnd: ByteString.Empty);
        if (operation.RequestDeleteRange is { } delete) Add(delete.Key, delete.RangeEnd);
        if (operation.RequestTxn is not { } txn) return;
        foreach (var part in txn.Success.Concat(txn.Failure)) Add(part);
    }

    private void Add(ByteString key, ByteString rangeEnd)
    {
        var last = rangeEnd.IsEmpty ? key : rangeEnd;
        if (_first is null || key.Span.SequenceCompareTo(_first.Span) < 0) _first = key;
        if (last.Span.SequenceCompareTo(_last.Span) > 0) _last = last;
        _hasNoUpperBound |= rangeEnd.Span is [0];
    }
}
