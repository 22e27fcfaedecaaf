using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using Google.Protobuf;

namespace ActorQuorum.Cli.Keys;

/// <summary>The arguments and options of <c>put</c>, also used in transactions.</summary>
internal sealed class PutSyntax : IOptionGroup
{
    private const string StandardInput = "-";

    // The largest value that limits.request-size can allow.
    private const int MaxFileBytes = 64 << 20;

    private readonly Argument<string> _key = new("KEY") { Description = "The key." };
    private readonly OptionalArgument _value = new("VALUE", "The new value. Put it after -- if it begins with a dash.");

    private readonly Option<string?> _file = new("--file")
    {
        Description = "Use the exact bytes of this file as the value, or - for standard input.", HelpName = "FILE",
    };
    private readonly Option<bool> _previous = new("--prev-kv") { Description = "Print the previous key and value." };
    private readonly Option<bool> _ignoreValue = new("--ignore-value") { Description = "Keep the value, and change only the revision." };

    private readonly Option<long?> _lease = LeaseSyntax.Option("--lease", "Attach the key to this lease, so that both expire together.");
    private readonly Option<bool> _ignoreLease = new("--ignore-lease") { Description = "Keep the key's current lease." };

    public IEnumerable<Symbol> Symbols => [_key, _value, _file, _previous, _ignoreValue, _lease, _ignoreLease];

    public PutRequest Read(ParseResult parsed, Keyspace keys)
    {
        var (first, _) = keys.Range(parsed.GetRequiredValue(_key), null, isPrefix: false, isFromKey: false);
        var keepsValue = parsed.GetValue(_ignoreValue);
        return new()
        {
            Key = first,
            Value = Value(parsed.GetValue(_value), parsed.GetValue(_file), keepsValue),
            PrevKv = parsed.GetValue(_previous),
            IgnoreValue = keepsValue,
            Lease = parsed.GetValue(_lease) ?? 0,
            IgnoreLease = parsed.GetValue(_ignoreLease),
        };
    }

    private static ByteString Value(string? word, string? file, bool keepsValue) => (word, file, keepsValue) switch
    {
        ({ } text, null, false) => ByteString.CopyFromUtf8(text),
        (null, { } path, false) => Content(path),
        (null, null, true) => ByteString.Empty,
        (null, null, false) => throw CommandFailedException.Usage(
            "put needs a VALUE, or --file with the name of a file (- for standard input)."),
        _ => throw CommandFailedException.Usage("use only one of VALUE, --file and --ignore-value."),
    };

    private static ByteString Content(string path)
    {
        try
        {
            using var stream = path == StandardInput ? Console.OpenStandardInput() : File.OpenRead(path);
            using var content = new MemoryStream();
            var chunk = new byte[64 << 10];
            for (int length; (length = stream.Read(chunk)) > 0;)
            {
                if (content.Length + length > MaxFileBytes) throw new IOException($"it exceeds the limit of {MaxFileBytes} bytes.");
                content.Write(chunk, 0, length);
            }

            return UnsafeByteOperations.UnsafeWrap(content.GetBuffer().AsMemory(0, (int)content.Length));
        }
        catch (Exception e) when (e.IsIOError)
        {
            throw CommandFailedException.Usage($"cannot read the value from {path}: {e.Message}", e);
        }
    }
}
