using System.Text;
using System.Text.Unicode;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using Google.Protobuf;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// Encodes commands and decodes results of the key-value store with strings as keys and values, for the requests of
/// <see cref="SimulatedCluster"/> and its simulated clients.
/// </summary>
internal static class StringCommands
{
    public static ReadOnlyMemory<byte> Put(string key, string value, long lease = 0) =>
        Command.Encode(CommandKind.Put, CreatePut(key, value, lease));

    public static ReadOnlyMemory<byte> Delete(string key) =>
        Command.Encode(CommandKind.DeleteRange, new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(key) });

    public static ReadOnlyMemory<byte> Get(string key) =>
        Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFromUtf8(key) });

    /// <summary>Returns the command that sets a key if it has the expected value. Null means that the key must not exist.</summary>
    public static ReadOnlyMemory<byte> CompareAndSet(string key, string? expected, string value)
    {
        var compare = new Compare { Key = ByteString.CopyFromUtf8(key), Result = Compare.Types.CompareResult.Equal };
        if (expected is null)
        {
            compare.Target = Compare.Types.CompareTarget.Version;
            compare.Version = 0;
        }
        else
        {
            compare.Target = Compare.Types.CompareTarget.Value;
            compare.Value = ByteString.CopyFromUtf8(expected);
        }

        return Command.Encode(CommandKind.Txn, new TxnRequest
        {
            Compare = { compare },
            Success = { new RequestOp { RequestPut = CreatePut(key, value) } },
        });
    }

    public static ReadOnlyMemory<byte> Compact(long revision) =>
        Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = revision });

    public static string? ReadValue(CommandResult result)
    {
        var range = RangeResponse.Parser.ParseFrom(result.Payload.Span);
        return range.Kvs.Count == 0 ? null : range.Kvs[0].Value.ToStringUtf8();
    }

    /// <summary>Whether a compare-and-set found the expected value.</summary>
    public static bool HasSucceeded(CommandResult result) => TxnResponse.Parser.ParseFrom(result.Payload.Span).Succeeded;

    public static bool HasDeleted(CommandResult result) => DeleteRangeResponse.Parser.ParseFrom(result.Payload.Span).Deleted > 0;

    public static IReadOnlyDictionary<string, string> ReadContent(KeyValueStore store)
    {
        // In etcd's API, a zero byte as both the key and the range end means all keys.
        var all = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        var result = store.View.Query(Command.Encode(CommandKind.Range, all));
        return RangeResponse.Parser.ParseFrom(result.Payload.Span).Kvs.ToDictionary(
            kv => (Utf8.IsValid(kv.Key.Span) ? Encoding.UTF8 : Encoding.Latin1).GetString(kv.Key.Span),
            kv => Encoding.UTF8.GetString(kv.Value.Span));
    }

    private static PutRequest CreatePut(string key, string value, long lease = 0) =>
        new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value), Lease = lease };
}
