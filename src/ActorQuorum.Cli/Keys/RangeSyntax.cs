using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Keys;

/// <summary>The arguments and options of <c>get</c>, also used in transactions.</summary>
internal sealed class RangeSyntax : IOptionGroup
{
    private static readonly Dictionary<string, RangeRequest.Types.SortTarget> Targets = new()
    {
        ["key"] = RangeRequest.Types.SortTarget.Key,
        ["version"] = RangeRequest.Types.SortTarget.Version,
        ["create"] = RangeRequest.Types.SortTarget.Create,
        ["modify"] = RangeRequest.Types.SortTarget.Mod,
        ["value"] = RangeRequest.Types.SortTarget.Value,
    };

    private readonly KeyRangeSyntax _span = new();
    private readonly Option<long> _limit = new("--limit") { Description = "Return at most N keys.", HelpName = "N" };
    private readonly Option<long> _revision = new("--rev") { Description = "Read the keys as of this revision.", HelpName = "REVISION" };
    private readonly Option<string?> _sortBy = new("--sort-by") { Description = "The field to sort by [default: key]." };
    private readonly Option<string?> _order = new("--order") { Description = "The sort order [default: ascend]." };
    private readonly Option<bool> _keysOnly = new("--keys-only") { Description = "Print only the keys." };
    private readonly Option<bool> _countOnly = new("--count-only") { Description = "Print only the number of keys." };
    private readonly Option<bool> _serializable = new("--serializable")
    {
        Description = "Read the node's local state, which works without a quorum but may be stale.",
    };

    public RangeSyntax()
    {
        _sortBy.AcceptOnlyFromAmong([.. Targets.Keys]);
        _order.AcceptOnlyFromAmong("ascend", "descend");
    }

    public IEnumerable<Symbol> Symbols => [.. _span.Symbols, _limit, _revision, _sortBy, _order, _keysOnly, _countOnly, _serializable];

    public RangeRequest Read(ParseResult parsed, Keyspace keys)
    {
        var (first, end) = _span.Read(parsed, keys);
        var request = new RangeRequest
        {
            Key = first,
            RangeEnd = end,
            Limit = parsed.GetValue(_limit),
            Revision = parsed.GetValue(_revision),
            KeysOnly = parsed.GetValue(_keysOnly),
            CountOnly = parsed.GetValue(_countOnly),
            Serializable = parsed.GetValue(_serializable),
        };
        if (parsed.GetValue(_sortBy) is { } target) request.SortTarget = Targets[target];
        request.SortOrder = parsed.GetValue(_order) switch
        {
            "descend" => RangeRequest.Types.SortOrder.Descend,
            null when parsed.GetValue(_sortBy) is null or "key" => RangeRequest.Types.SortOrder.None,
            _ => RangeRequest.Types.SortOrder.Ascend,
        };
        return request;
    }
}
