using System.Globalization;
using System.Text;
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
    public static Table? Pairs(IReadOnlyCollection<KeyValue?> pairs, Keyspace keys)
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
                Number(pair.Version), Number(pair.CreateRevision), Number(pair.ModRevision),
                .. hasLeases ? [pair.Lease.ToString("x", CultureInfo.InvariantCulture)] : Array.Empty<string>(),
            ];
            table.AddRow(cells);
        }

        return table;
    }

    public static int Print(Table? table, string summary)
    {
        if (table is not null) Tables.Print(table);
        Console.WriteLine(summary);
        return ExitCode.Ok;
    }

    /// <summary>Converts bytes to text. Control characters and invalid UTF-8 become hexadecimal.</summary>
    public static string Text(ByteString bytes, int maxLength = MaxCellLength)
    {
        var text = new StringBuilder();
        for (var rest = bytes.Span; rest.Length > 0 && text.Length <= maxLength;)
        {
            var isRune = Rune.DecodeFromUtf8(rest, out var rune, out var length) == System.Buffers.OperationStatus.Done;
            var changesDirection = rune.Value is (>= 0x202A and <= 0x202E) or (>= 0x2066 and <= 0x2069);
            if (isRune && !Rune.IsControl(rune) && !changesDirection) text.Append(rune);
            else foreach (var part in rest[..length]) text.Append(CultureInfo.InvariantCulture, $"\\x{part:x2}");
            rest = rest[length..];
        }

        return text.Length <= maxLength
            ? text.ToString()
            : FormattableString.Invariant($"{text.ToString(0, maxLength)}… ({bytes.Length} bytes)");
    }

    private static string Cell(ByteString bytes) => Markup.Escape(Text(bytes));

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);
}
