using System.Globalization;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Client.Calls;

/// <summary>Adds the user, the keys and a remedy to etcd's authentication and permission errors, which name none of them.</summary>
internal static class AuthErrorMessages
{
    private const int MaxShownKeys = 4;
    private const int MaxShownBytes = 200;

    /// <summary>Returns the extended message, or <paramref name="error"/> unchanged if it is a different kind of error.</summary>
    /// <param name="error">The node's message.</param>
    /// <param name="user">The name of the logged-in user, or null if the client certificate identifies the user.</param>
    /// <param name="action">The denied action, such as <c>read 'a'</c>.</param>
    public static string Explain(string error, string? user, string action) => EtcdErrors.Read(error) switch
    {
        ErrorCode.Denied =>
            $"{error}: {(user is null ? "the user of the client's certificate" : $"the user '{user}'")} may not {action}. "
            + "See the user's roles with aq user show, and add a permission with aq role grant",
        ErrorCode.LoginFailed => $"{error}: check the name and the password of the user '{user}'",
        ErrorCode.NoUser => $"{error}: the cluster requires a login, so configure the client with a user and a password",
        _ => error,
    };

    public static string Describe(CommandKind kind, ReadOnlySpan<byte> request) => kind switch
    {
        CommandKind.Range => Describe(RangeRequest.Parser.ParseFrom(request)),
        CommandKind.Put => Describe(PutRequest.Parser.ParseFrom(request)),
        CommandKind.DeleteRange => Describe(DeleteRangeRequest.Parser.ParseFrom(request)),
        CommandKind.Txn => Describe(TxnRequest.Parser.ParseFrom(request)),
        CommandKind.Process => "call a processor, which only root may do",
        _ when Command.IsForJournal(kind) => "read and write the journal under 'akka-persistence/'",
        _ => "use a lease that has keys outside the user's permissions",
    };

    public static string Describe(KeyInterval keys) =>
        keys.IsSingle ? Quote(keys.Start.Span)
        : keys.IsPrefix ? $"the prefix {Quote(keys.Start.Span)}"
        : keys.IsOpen ? $"all keys from {Quote(keys.Start.Span)}"
        : $"the keys from {Quote(keys.Start.Span)} to {Quote(keys.RangeEnd.Span)}";

    private static string Describe(ByteString key, ByteString rangeEnd) => Describe(new KeyInterval(key.Memory, rangeEnd.Memory));

    private static string Describe(RangeRequest range) => $"read {Describe(range.Key, range.RangeEnd)}";

    private static string Describe(PutRequest put) => $"write {Quote(put.Key.Span)}";

    private static string Describe(DeleteRangeRequest delete) => $"delete {Describe(delete.Key, delete.RangeEnd)}";

    private static string Describe(TxnRequest txn)
    {
        var parts = ListParts(txn).Distinct().Take(MaxShownKeys + 1).ToList();
        if (parts.Count > MaxShownKeys) parts[^1] = "and more";
        return parts is [var only] ? only : $"do all of this: {string.Join(", ", parts)}";
    }

    private static IEnumerable<string> ListParts(TxnRequest txn) => txn.Success.Concat(txn.Failure)
        .SelectMany(operation => operation switch
        {
            { RequestRange: { } range } => [Describe(range)],
            { RequestPut: { } put } => [Describe(put)],
            { RequestDeleteRange: { } delete } => [Describe(delete)],
            _ => ListParts(operation.RequestTxn ?? new()),
        })
        .Concat(txn.Compare.Select(compare => $"read {Describe(compare.Key, compare.RangeEnd)}"));

    /// <summary>
    /// Quotes and truncates a key. Control characters are escaped, so that a key cannot forge log lines or control a terminal.
    /// </summary>
    private static string Quote(ReadOnlySpan<byte> key)
    {
        var text = new StringBuilder("'");
        foreach (var next in Encoding.UTF8.GetString(key[..Math.Min(key.Length, MaxShownBytes)]))
        {
            if (char.IsControl(next)) text.Append(CultureInfo.InvariantCulture, $"\\x{(int)next:x2}");
            else text.Append(next);
        }

        return text.Append(key.Length > MaxShownBytes ? "'..." : "'").ToString();
    }
}
