using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Keys;

/// <summary>The arguments and options of <c>del</c>, also used in transactions.</summary>
internal sealed class DeleteSyntax : IOptionGroup
{
    private readonly KeyRangeSyntax _span = new();
    private readonly Option<bool> _previous = new("--prev-kv") { Description = "Print the deleted keys and values." };

    public IEnumerable<Symbol> Symbols => [.. _span.Symbols, _previous];

    public DeleteRangeRequest Read(ParseResult parsed, Keyspace keys)
    {
        var (first, end) = _span.Read(parsed, keys);
        return new() { Key = first, RangeEnd = end, PrevKv = parsed.GetValue(_previous) };
    }
}
