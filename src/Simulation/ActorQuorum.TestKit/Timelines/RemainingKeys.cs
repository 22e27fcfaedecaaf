using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Views;
using Google.Protobuf;

namespace ActorQuorum.TestKit.Timelines;

/// <summary>
/// Lists the keys of a store for the message of a failed test, where they show which work is stuck or was done twice. Only the first keys
/// of each top-level prefix are shown, so that one large prefix, such as a journal's, does not hide the others.
/// </summary>
internal static class RemainingKeys
{
    private const int MaxKeys = 10_000;
    private const int MaxKeysPerPrefix = 12;
    private const int MaxLines = 80;
    private const int MaxValueBytes = 500;

    public static string Describe(KeyValueView view)
    {
        // In etcd's API, a zero byte as both the key and the range end means all keys.
        var all = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0), Limit = MaxKeys };
        var result = view.Query(Command.Encode(CommandKind.Range, all));
        if (!result.IsSuccess) return $"the keys cannot be read: {result.Error}";
        var found = RangeResponse.Parser.ParseFrom(result.Payload.Span);
        var shown = found.Kvs.GroupBy(entry => entry.Key.ToStringUtf8().TrimStart('/').Split('/')[0])
            .SelectMany(prefix => prefix.Take(MaxKeysPerPrefix)).Take(MaxLines).ToList();
        var title = found.Count == 0 ? "no keys remain"
            : shown.Count == found.Count ? "the keys that remain:"
            : FormattableString.Invariant($"{shown.Count} of the {found.Count} keys that remain:");
        return string.Join('\n', shown.Select(Describe).Prepend(title));
    }

    private static string Describe(KeyValue entry) => FormattableString.Invariant(
        $"  {CallText.Quote(entry.Key.Memory)} = {CallText.Quote(entry.Value.Memory, MaxValueBytes)}, revision {entry.ModRevision}")
        + (entry.Version > 1 ? FormattableString.Invariant($", written {entry.Version} times") : "")
        + (entry.Lease != 0 ? ", with a lease" : "");
}
