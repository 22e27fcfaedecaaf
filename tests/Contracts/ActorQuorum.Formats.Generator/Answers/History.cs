using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using static ActorQuorum.Formats.Generator.Answers.Gateway;

namespace ActorQuorum.Formats.Generator.Answers;

/// <summary>Reads all keys at every revision, and lists how each revision differs from the one before.</summary>
internal static class History
{
    public const string SkippedPrefix = "skipped revisions ";

    private const int OutOfRange = 11;
    private const int MaxShownBytes = 64;
    private static readonly byte[] s_allKeys = [0];
    private static readonly KeyRange s_journals = new([.. "akka-persistence/"u8], [.. "akka-persistence0"u8]);

    public static Task<List<string>> ReadAsync(Gateway node) => ReadAsync(node, [new(s_allKeys, s_allKeys)]);

    public static Task<List<string>> ReadWithoutJournalsAsync(Gateway node) =>
        ReadAsync(node, [new(s_allKeys, s_journals.Start), new(s_journals.End, s_allKeys)]);

    public static async Task<IEnumerable<string>> ReadJournalKeysAsync(Gateway node) =>
        Items((await node.CallAsync("kv/range", new { key = s_journals.Start, range_end = s_journals.End }))["kvs"]).Select(Describe);

    public static string Describe(JsonNode pair) =>
        $"{Show(pair["key"])} = {Show(pair["value"])}, created {Number(pair["create_revision"])}, "
        + $"modified {Number(pair["mod_revision"])}, version {Number(pair["version"])}"
        + (pair["lease"] is { } lease ? $", lease {lease}" : "");

    /// <summary>Shows bytes as text if they are printable, as a hash if they are long, and otherwise in hexadecimal.</summary>
    public static string Show(JsonNode? base64)
    {
        var bytes = Bytes(base64);
        if (bytes.Length > MaxShownBytes) return $"{bytes.Length} bytes with SHA-256 {Convert.ToHexStringLower(SHA256.HashData(bytes))}";
        var text = Encoding.UTF8.GetString(bytes);
        return Utf8.IsValid(bytes) && !text.Any(char.IsControl) ? $"\"{text}\"" : $"0x{Convert.ToHexStringLower(bytes)}";
    }

    private static async Task<List<string>> ReadAsync(Gateway node, KeyRange[] ranges)
    {
        var newest = Number((await node.CallAsync("kv/range", new { key = s_allKeys }))["header"]!["revision"]);
        List<string> lines = [$"revision {newest}"];
        Dictionary<string, string> before = [];
        var oldest = 1L;
        for (var revision = 1L; revision <= newest; revision++)
        {
            if (await ReadKeysAsync(node, ranges, revision) is not { } keys)
            {
                // After a move, a watch from the first skipped revision is not cancelled.
                var compacted = await ReadKeysAsync(node, ranges, revision + 1) is null ? revision + 1 : revision;
                var next = await FindNextReadableAsync(node, ranges[0], compacted);
                if (revision == oldest) oldest = next;
                else lines.Add($"{SkippedPrefix}{revision} to {next - 1}");
                revision = next - 1;
                continue;
            }

            var changes = before.Keys.Except(keys.Keys).Select(key => $"{key} deleted").Concat(keys.Values.Except(before.Values));
            lines.AddRange(changes.Order(StringComparer.Ordinal).Select(change => $"at {revision}: {change}"));
            before = keys;
        }

        lines.Insert(1, $"oldest readable revision {oldest}");
        return lines;
    }

    /// <summary>Returns the revision that a watch reports when it is cancelled as compacted.</summary>
    private static async Task<long> FindNextReadableAsync(Gateway node, KeyRange range, long revision)
    {
        using var response = await node.SendAsync(
            "watch", new { create_request = new { key = range.Start, range_end = range.End, start_revision = revision } },
            CancellationToken.None);
        using var reader = new StreamReader(await response.Content.ReadAsStreamAsync());
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (await reader.ReadLineAsync(timeout.Token) is { } line)
        {
            if (Number(JsonNode.Parse(line)!["result"]?["compact_revision"]) is var next && next > revision) return next;
        }

        throw new InvalidOperationException($"Revision {revision} cannot be read, but a watch from it was not cancelled as compacted.");
    }

    /// <summary>Returns null if the revision is compacted.</summary>
    private static async Task<Dictionary<string, string>?> ReadKeysAsync(Gateway node, KeyRange[] ranges, long revision)
    {
        try
        {
            var responses = await Task.WhenAll(ranges.Select(range =>
                node.CallAsync("kv/range", new { key = range.Start, range_end = range.End, revision, serializable = true })));
            return responses.SelectMany(response => Items(response["kvs"])).ToDictionary(pair => Show(pair["key"]), Describe);
        }
        catch (GatewayException e) when (e.Code == OutOfRange)
        {
            return null;
        }
    }

    private sealed record KeyRange(byte[] Start, byte[] End);
}
