using System.CommandLine.Parsing;
using ActorQuorum.Cli.Invocation;
using Google.Protobuf;

namespace ActorQuorum.Cli.Keys;

/// <summary>
/// A namespace for keys. The default namespace has no prefix, so etcd clients see the same keys. Keys in any other namespace begin
/// with the byte 255, which never occurs in UTF-8. A range in the default namespace therefore never includes them.
/// </summary>
internal sealed class Keyspace
{
    public const string DefaultName = "default";

    // UTF-8 never contains this byte, and it sorts after all text keys.
    private const byte Reserved = byte.MaxValue;
    private const byte NameEnd = (byte)'/';
    private const int MaxNameLength = 64;

    private static readonly ByteString FirstKey = ByteString.CopyFrom(0);
    private static readonly ByteString EndOfDefault = ByteString.CopyFrom(Reserved);

    private readonly ByteString _prefix;

    private Keyspace(ByteString prefix) => _prefix = prefix;

    public static Keyspace Default { get; } = new(ByteString.Empty);

    private bool IsDefault => _prefix.IsEmpty;

    /// <summary>The exclusive upper bound of the keys in this namespace.</summary>
    private ByteString End => IsDefault ? EndOfDefault : KeyRange.EndOfPrefix(_prefix);

    public static Keyspace Named(string name) => name == DefaultName
        ? Default
        : new(ByteString.CopyFrom([Reserved, .. System.Text.Encoding.ASCII.GetBytes(name), NameEnd]));

    public static Keyspace Parse(ArgumentResult result)
    {
        var name = result.Tokens[0].Value;
        if (name.Length is > 0 and <= MaxNameLength && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.'))
            return Named(name);
        result.AddError($"--namespace '{name}': the name must have 1 to {MaxNameLength} letters, digits, dots, dashes and underscores.");
        return Default;
    }

    public ByteString ToStoredKey(string key) => ByteString.CopyFrom([.. _prefix.Span, .. System.Text.Encoding.UTF8.GetBytes(key)]);

    /// <summary>Returns the key without the prefix of the namespace.</summary>
    public ByteString ToDisplayKey(ByteString stored) =>
        stored.Span.StartsWith(_prefix.Span) ? ByteString.CopyFrom(stored.Span[_prefix.Length..]) : stored;

    /// <summary>Returns the range of stored keys for the arguments of a command.</summary>
    public (ByteString First, ByteString End) Range(
        string key, string? end, bool isPrefix, bool isFromKey) => (end, isPrefix, isFromKey) switch
    {
        (null, false, false) => (ToStoredKey(NotEmpty(key)), ByteString.Empty),
        ("", false, false) => throw CommandFailedException.Usage(
            "RANGE_END is empty: omit it for a single key, or use --from-key for all keys from KEY on."),
        (not null, false, false) => (GetRangeStart(key), ToStoredKey(end)),
        (null, true, false) => key.Length == 0 ? (GetRangeStart(key), End) : (ToStoredKey(key), KeyRange.EndOfPrefix(ToStoredKey(key))),
        (null, false, true) => (GetRangeStart(key), End),
        _ => throw CommandFailedException.Usage("use only one of RANGE_END, --prefix and --from-key."),
    };

    /// <summary>
    /// Returns the first key of a range. The API does not accept an empty key, so a range with all keys begins with a zero byte.
    /// </summary>
    private ByteString GetRangeStart(string key) => key.Length == 0 && IsDefault ? FirstKey : ToStoredKey(key);

    private static string NotEmpty(string key) =>
        key.Length > 0 ? key : throw CommandFailedException.Usage("KEY is empty: pass a key, or --prefix for all keys.");
}
