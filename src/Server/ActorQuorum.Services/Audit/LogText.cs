using System.Buffers;
using System.Globalization;
using System.Net;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Server.Calls;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Server.Audit;

/// <summary>
/// Formats client-supplied names, keys and addresses for the audit and slow-request logs. Text is escaped and truncated, so that a client
/// cannot forge a log line or break out of the quotes.
/// </summary>
internal static class LogText
{
    private const int MaxBytes = 128;

    public static string Quote(string name) => $"\"{Escape(name)}\"";

    public static string Quote(KeyInterval keys) =>
        keys.IsSingle ? $"key \"{Escape(keys.Start.Span)}\""
        : keys.IsOpen ? $"keys from \"{Escape(keys.Start.Span)}\""
        : keys.IsPrefix ? $"prefix \"{Escape(keys.Start.Span)}\""
        : $"keys from \"{Escape(keys.Start.Span)}\" to \"{Escape(keys.RangeEnd.Span)}\"";

    /// <summary>Escapes and truncates a name, without adding quotes.</summary>
    public static string Escape(string? name) =>
        name is null ? "" : Escape(Encoding.UTF8.GetBytes(name[..Math.Min(name.Length, MaxBytes + 1)]));

    /// <summary>Formats a client's endpoint. A client without an IP address, which uses a Unix socket, is shown as "local".</summary>
    public static string Of(IPEndPoint? client) =>
        client is null ? "local" : new IPEndPoint(Unmap(client.Address), client.Port).ToString();

    public static string HostOf(IPEndPoint? client) => client is null ? "local" : Unmap(client.Address).ToString();

    /// <summary>Shortens <c>/etcdserverpb.KV/Range</c> to <c>KV/Range</c>.</summary>
    public static string OfMethod(string method) => method[(method.LastIndexOf('.') + 1)..];

    /// <summary>
    /// Saves a command's size and keys in the trace for later logging. A small command is kept as it is, and described only if it is
    /// actually logged.
    /// </summary>
    public static void SaveInTrace(ReadOnlyMemory<byte> command, CallTrace trace)
    {
        trace.RequestBytes = command.Length;
        if (command.Length <= MemoryBudget.SmallBytes) trace.Command = command;
        else trace.Keys = DescribeKeys(command);
    }

    /// <summary>
    /// Describes the keys of a command or query, never its values. Returns an empty string if it has no keys or is malformed.
    /// </summary>
    public static string DescribeKeys(ReadOnlyMemory<byte> command) =>
        Command.TryDecode(command, out var kind, out var request) ? DescribeKeys(kind, request) : "";

    /// <summary>
    /// Describes the keys of a request. The <c>Read</c> and <c>Parse</c> methods return an error, so null from them means that the request
    /// is valid.
    /// </summary>
    public static string DescribeKeys(CommandKind kind, ReadOnlyMemory<byte> request) => kind switch
    {
        CommandKind.Range when RangeFields.Read(request, out var range) is null => Quote(range.Interval),
        CommandKind.Put when PutFields.Read(request, out var put) is null => Quote(new KeyInterval(put.Key, default)),
        CommandKind.DeleteRange when DeleteRangeFields.Read(request, out var delete) is null => Quote(delete.Interval),
        CommandKind.Txn when TxnFields.Parse(request, out var txn) is null => DescribeFirst(txn.Body),
        _ when Command.IsForJournal(kind) && JournalCommands.ReadKeyLayout(kind, request) is { } journal =>
            $"journal {Quote(journal.Prefix)}",
        _ => "",
    };

    /// <summary>
    /// Describes only the first key of a transaction: that of its first comparison, or else that of its first success operation.
    /// </summary>
    private static string DescribeFirst(TxnBody txn)
    {
        foreach (var compare in txn.Compares) return $"first {Quote(compare.Interval)}";
        foreach (var operation in txn.Success)
        {
            return operation.Kind switch
            {
                TxnOperationKind.Range => $"first {DescribeKeys(CommandKind.Range, operation.Request)}",
                TxnOperationKind.Put => $"first {DescribeKeys(CommandKind.Put, operation.Request)}",
                TxnOperationKind.DeleteRange => $"first {DescribeKeys(CommandKind.DeleteRange, operation.Request)}",
                _ => DescribeFirst(operation.Nested),
            };
        }

        return "";
    }

    private static IPAddress Unmap(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    private static string Escape(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        for (var rest = bytes[..Math.Min(bytes.Length, MaxBytes)]; !rest.IsEmpty;)
        {
            // Write invalid UTF-8 and unsafe characters, such as line breaks, as hexadecimal escapes.
            var isText = Rune.DecodeFromUtf8(rest, out var character, out var length) == OperationStatus.Done;
            if (!isText || PeerContact.IsUnsafeInLog(character))
            {
                foreach (var next in rest[..length]) text.Append(CultureInfo.InvariantCulture, $"\\x{next:x2}");
            }
            else
            {
                text.Append(character.Value is '"' or '\\' ? "\\" : "").Append(character);
            }

            rest = rest[length..];
        }

        return text.Append(bytes.Length > MaxBytes ? "…" : "").ToString();
    }
}
