using System.Text.Json.Nodes;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using Google.Protobuf;

namespace ActorQuorum.Cli.Output;

/// <summary>Prints a lease. A property is null if it was not requested, or if the lease no longer exists.</summary>
internal sealed record LeaseOutput(long Id, long? TtlSeconds = null, long? RemainingSeconds = null)
{
    public IReadOnlyCollection<ByteString>? Keys { get; init; }

    /// <summary>The line that etcdctl would print.</summary>
    public required string Plain { get; init; }

    public static int Print(IReadOnlyCollection<long> ids, OutputFormat format)
    {
        if (format == OutputFormat.Json)
            return JsonOutput.Print(ids, id => new() { ["id"] = LeaseSyntax.FormatId(id) });
        if (format == OutputFormat.Simple) Console.WriteLine($"found {ids.Count} leases");
        if (format == OutputFormat.Table)
        {
            var table = Tables.Create("id");
            foreach (var id in ids) table.AddRow(LeaseSyntax.FormatId(id));
            Tables.Print(table);
        }
        else
        {
            foreach (var id in ids) Console.WriteLine(LeaseSyntax.FormatId(id));
        }

        return ExitCode.Ok;
    }

    public int Print(OutputFormat format)
    {
        if (format == OutputFormat.Json) return JsonOutput.Print(ToJson());
        if (format == OutputFormat.Table) PrintTable();
        else Console.WriteLine(Plain);
        return ExitCode.Ok;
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
        var table = Tables.Create("id", "ttl", "remaining", "keys");
        table.AddRow(
            LeaseSyntax.FormatId(Id), Seconds(TtlSeconds), Seconds(RemainingSeconds),
            Tables.Escape(Keys is null ? "" : string.Join(' ', Keys.Select(key => PairTable.Text(key)))));
        Tables.Print(table);
    }

    private static string Seconds(long? seconds) => seconds is { } number ? $"{number}s" : "";
}
