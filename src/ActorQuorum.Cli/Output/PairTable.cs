using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Cli.Output;

/// <summary>Shows keys and values in a table. Escapes unprintable characters and truncates long text.</summary>
internal static class PairTable
{
    private const int MaxCellLength = 60;

    /// <summary>Prints a table of the non-null pairs, if there are any, and then the summary.</summary>
    public static void Print(IReadOnlyCollection<KeyValue?> pairs, Keyspace keys, string summary)
    {
        KeyValue[] present = [.. pairs.OfType<KeyValue>()];
        if (present.Length > 0)
        {
            string[] columns = ["key", "value", "version", "created", "modified"];
            var hasLeases = present.Any(pair => pair.Lease != 0);
            if (hasLeases) Tables.Print([.. columns, "lease"], present, pair => [.. Cells(pair), $"{pair.Lease:x}"]);
            else Tables.Print(columns, present, Cells);
        }

        Console.WriteLine(summary);

        string[] Cells(KeyValue pair) =>
            [Text(keys.ToDisplayKey(pair.Key)), Text(pair.Value), $"{pair.Version}", $"{pair.CreateRevision}", $"{pair.ModRevision}"];
    }

    /// <inheritdoc cref="TerminalText.Escape(ByteString, int)"/>
    public static string Text(ByteString bytes, int maxLength = MaxCellLength) => TerminalText.Escape(bytes, maxLength);
}
