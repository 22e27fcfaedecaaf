using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using Google.Protobuf;

namespace ActorQuorum.Cli.Keys;

/// <summary>
/// The command-line arguments and options that select one key or a range of keys. <c>get</c>, <c>del</c>, <c>watch</c> and <c>role</c>
/// share them.
/// </summary>
internal sealed class KeyRangeSyntax : IOptionGroup
{
    private readonly Argument<string> _key = new("KEY") { Description = "The key, or the key prefix with --prefix (\"\" for all)." };
    private readonly OptionalArgument _end = new("RANGE_END", "The exclusive end of the range that begins at KEY.");

    private readonly Option<bool> _prefix = new("--prefix") { Description = "Select all keys that begin with KEY." };
    private readonly Option<bool> _fromKey = new("--from-key") { Description = "Select all keys that are greater than or equal to KEY." };

    public IEnumerable<Symbol> Symbols => [_key, _end, _prefix, _fromKey];

    public (ByteString First, ByteString End) Read(ParseResult parsed, Keyspace keys) =>
        keys.Range(parsed.GetRequiredValue(_key), parsed.GetValue(_end), parsed.GetValue(_prefix), parsed.GetValue(_fromKey));
}
