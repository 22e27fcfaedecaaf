using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.TestKit.Timelines;

/// <summary>
/// A human-readable description of a request to the store, for the timeline that a failed simulation prints. It also describes the
/// request's response.
/// </summary>
/// <param name="Kind">The kind of the request.</param>
/// <param name="Key">The request's first key, or empty.</param>
/// <param name="Text">The description.</param>
internal sealed record CallText(CommandKind Kind, ReadOnlyMemory<byte> Key, string Text)
{
    private const int MaxBytes = 200;
    private const int MaxItems = 4;

    /// <summary>The lease to which the request attaches a key, or 0.</summary>
    public long Lease { get; private init; }

    /// <summary>The key of a transaction's first put or delete. It differs from the first key if the write is fenced by a lock.</summary>
    public ReadOnlyMemory<byte>? WrittenKey { get; private init; }

    public static CallText Parse(ReadOnlyMemory<byte> command)
    {
        WriteEnvelope.Open(command, out var inner);
        Command.TryDecode(inner, out var kind, out var request);
        RequestOp operation = kind switch
        {
            CommandKind.Put => new() { RequestPut = PutRequest.Parser.ParseFrom(request.Span) },
            CommandKind.Range => new() { RequestRange = RangeRequest.Parser.ParseFrom(request.Span) },
            CommandKind.DeleteRange => new() { RequestDeleteRange = DeleteRangeRequest.Parser.ParseFrom(request.Span) },
            CommandKind.Txn => new() { RequestTxn = TxnRequest.Parser.ParseFrom(request.Span) },
            _ => new(),
        };
        var key = operation.RequestPut?.Key ?? operation.RequestRange?.Key ?? operation.RequestDeleteRange?.Key
            ?? operation.RequestTxn?.Compare.FirstOrDefault()?.Key ?? ByteString.Empty;
        return new(kind, key.Memory, Describe(operation) ?? (kind == CommandKind.Process ? $"enqueue {Quote(request)}" : $"{kind}"))
        {
            WrittenKey = operation.RequestTxn?.Success.Select(request => request.RequestPut?.Key ?? request.RequestDeleteRange?.Key)
                .FirstOrDefault(written => written is not null)?.Memory,
            Lease = operation.RequestPut?.Lease
                ?? operation.RequestTxn?.Success.FirstOrDefault(request => request.RequestPut is { Lease: not 0 })?.RequestPut.Lease ?? 0,
        };
    }

    public static string Describe(StoreChanges changes) =>
        JoinItems(
            changes.Changes, change => Quote(change.Key.Memory) + (change.Entry is { } now ? $" = {Quote(now.Value.Memory)}" : " deleted"))
        + $", revision {changes.Revision}";

    public static string Describe(KeyInterval keys) =>
        Quote(keys.Start) + (keys.IsSingle ? "" : keys.IsPrefix ? "*" : keys.IsOpen ? " and on" : $" to {Quote(keys.RangeEnd)}");

    public string Describe(CommandResult result) => Kind switch
    {
        _ when !result.IsSuccess => $"refused: {result.Error}",
        CommandKind.Range => $"{Describe(RangeResponse.Parser.ParseFrom(result.Payload.Span))}, revision {result.Revision}",
        CommandKind.Txn when !TxnResponse.Parser.ParseFrom(result.Payload.Span).Succeeded => "a condition is false",
        CommandKind.Put or CommandKind.DeleteRange or CommandKind.Txn => $"revision {result.Revision}",
        CommandKind.Process => Quote(result.Payload),
        _ => "answered",
    };

    private static string? Describe(RequestOp operation) => operation switch
    {
        { RequestPut: { } put } => $"put {Quote(put.Key.Memory)} = {Quote(put.Value.Memory)}",
        { RequestRange: { } get } => $"get {Describe(new KeyInterval(get.Key.Memory, get.RangeEnd.Memory))}",
        { RequestDeleteRange: { } delete } => $"delete {Describe(new KeyInterval(delete.Key.Memory, delete.RangeEnd.Memory))}",
        { RequestTxn: { Compare.Count: 0 } txn } => $"commit {JoinItems(txn.Success, Describe)}",
        { RequestTxn: { } txn } =>
            $"commit {JoinItems(txn.Success, Describe)} if {JoinItems(txn.Compare, on => Quote(on.Key.Memory))} as expected",
        _ => null,
    };

    private static string JoinItems<T>(IReadOnlyCollection<T> items, Func<T, string?> describe) => items.Count == 0
        ? "nothing"
        : string.Join(", ", items.Take(MaxItems).Select(describe)) + (items.Count > MaxItems ? $" and {items.Count - MaxItems} more" : "");

    public static string Quote(ReadOnlyMemory<byte> bytes, int maxBytes = MaxBytes)
    {
        var text = Encoding.UTF8.GetString(bytes.Span[..Math.Min(bytes.Length, maxBytes)]);
        var printable = string.Concat(text.Select(character => char.IsControl(character) || character == '\uFFFD' ? '·' : character));
        return bytes.Length > maxBytes ? $"'{printable}…'" : $"'{printable}'";
    }

    private string Describe(RangeResponse found) => found.Kvs is [var only] && only.Key.Span.SequenceEqual(Key.Span)
        ? Quote(only.Value.Memory)
        : JoinItems(found.Kvs, entry => $"{Quote(entry.Key.Memory)} = {Quote(entry.Value.Memory)}");
}
