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
            return JsonOutput.Print(json => json.WriteObjects(ids, id => json.WriteString("id", LeaseSyntax.FormatId(id))));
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
        if (format == OutputFormat.Json) return PrintJson();
        if (format == OutputFormat.Table) PrintTable();
        else Console.WriteLine(Plain);
        return ExitCode.Ok;
    }

    private int PrintJson() => JsonOutput.Print(json => json.WriteObject(() =>
    {
        json.WriteString("id", LeaseSyntax.FormatId(Id));
        if (TtlSeconds is { } ttl) json.WriteNumber("ttl", ttl);
        if (RemainingSeconds is { } remaining) json.WriteNumber("remaining", remaining);
        if (Keys is null) return;
        json.WriteStartArray("keys");
        foreach (var key in Keys) json.WriteBase64StringValue(key.Span);
        json.WriteEndArray();
    }));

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
