using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Spectre.Console;

namespace ActorQuorum.Cli.Output;

/// <summary>Shows keys and values in a table. Escapes unprintable characters and truncates long text.</summary>
internal static class PairTable
{
    private const int MaxCellLength = 60;

    /// <summary>Creates a table of the non-null pairs. Returns null if there are none.</summary>
    public static TextTable? Pairs(IReadOnlyCollection<KeyValue?> pairs, Keyspace keys)
    {
        KeyValue[] present = [.. pairs.OfType<KeyValue>()];
        if (present.Length == 0) return null;
        var hasLeases = present.Any(pair => pair.Lease != 0);
        var table = Tables.Create(["key", "value", "version", "created", "modified", .. hasLeases ? ["lease"] : Array.Empty<string>()]);
        foreach (var pair in present)
        {
            string[] cells =
            [
                Cell(keys.ToDisplayKey(pair.Key)), Cell(pair.Value),
                $"{pair.Version}", $"{pair.CreateRevision}", $"{pair.ModRevision}",
                .. hasLeases ? [$"{pair.Lease:x}"] : Array.Empty<string>(),
            ];
            table.AddRow(cells);
        }

        return table;
    }

    public static int Print(TextTable? table, string summary)
    {
        if (table is not null) Tables.Print(table);
        Console.WriteLine(summary);
        return ExitCode.Ok;
    }

    /// <inheritdoc cref="TerminalText.Escape(ByteString, int)"/>
    public static string Text(ByteString bytes, int maxLength = MaxCellLength) => TerminalText.Escape(bytes, maxLength);

    private static string Cell(ByteString bytes) => Markup.Escape(Text(bytes));
}
