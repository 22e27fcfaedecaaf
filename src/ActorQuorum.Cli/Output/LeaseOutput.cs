using System.Text.Json.Nodes;
using ActorQuorum.Cli.Keys;
using Google.Protobuf;

namespace ActorQuorum.Cli.Output;

/// <summary>Prints a lease. A property is null if it was not requested, or if the lease no longer exists.</summary>
internal sealed record LeaseOutput(long Id, long? TtlSeconds = null, long? RemainingSeconds = null)
{
    public IReadOnlyCollection<ByteString>? Keys { get; init; }

    /// <summary>The line that etcdctl would print.</summary>
    public required string Plain { get; init; }

    public static void Print(IReadOnlyCollection<long> ids, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(ids, id => new() { ["id"] = LeaseSyntax.FormatId(id) });
        }
        else if (format == OutputFormat.Table)
        {
            Tables.Print(["id"], ids, id => [LeaseSyntax.FormatId(id)]);
        }
        else
        {
            Console.WriteLine($"found {ids.Count} leases");
            foreach (var id in ids) Console.WriteLine(LeaseSyntax.FormatId(id));
        }
    }

    public void Print(OutputFormat format)
    {
        if (format == OutputFormat.Json) JsonOutput.Print(ToJson());
        else if (format == OutputFormat.Table) PrintTable();
        else Console.WriteLine(Plain);
    }

    private JsonObject ToJson()
    {
        var json = new JsonObject { ["id"] = LeaseSyntax.FormatId(Id) };
        if (TtlSeconds is { } ttl) json["ttl"] = ttl;
        if (RemainingSeconds is { } remaining) json["remaining"] = remaining;
        if (Keys is not null) json["keys"] = Keys.ToJson(key => key.ToBase64());
        return json;
    }

    private void PrintTable()
    {
        var keys = string.Join(' ', (Keys ?? []).Select(key => PairTable.Text(key)));
        Tables.Print(
            ["id", "ttl", "remaining", "keys"], [Id],
            id => [LeaseSyntax.FormatId(id), Seconds(TtlSeconds), Seconds(RemainingSeconds), keys]);
    }

    private static string Seconds(long? seconds) => seconds is { } number ? $"{number}s" : "";
}
