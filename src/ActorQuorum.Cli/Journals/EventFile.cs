using System.Globalization;
using System.Text.Json;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;

namespace ActorQuorum.Cli.Journals;

/// <summary>Reads the JSON lines that <see cref="EventOutput"/> writes.</summary>
internal static class EventFile
{
    /// <summary>The largest event has 63 MiB, and a line can have it twice.</summary>
    private const int MaxLineBytes = 256 << 20;

    private const int MaxTags = 4000;

    /// <summary>A payload can have 64 levels, and lies one below the top.</summary>
    private static readonly JsonDocumentOptions s_options = new() { MaxDepth = 65 };

    /// <exception cref="CommandFailedException">The file cannot be read, or a line is no event.</exception>
    public static IEnumerable<ExportItem> Read(string path)
    {
        using var input = TextInput.OpenLines("events", path, MaxLineBytes);
        if (input.IsPipe)
            throw new CommandFailedException(ExitCode.Usage, $"{path} is a pipe, but an import reads twice. Save it to a file first.");
        while (input.ReadLine() is { } line)
        {
            if (!string.IsNullOrWhiteSpace(line)) yield return Parse(path, input.LineNumber, line) with { Line = input.LineNumber };
        }
    }

    public static CommandFailedException Invalid(string path, int line, string problem) =>
        new(ExitCode.Usage, $"{path}, line {line}: {problem}. Nothing was imported.");

    private static ExportItem Parse(string path, int number, string line)
    {
        try
        {
            using var document = JsonDocument.Parse(line, s_options);
            var json = document.RootElement;
            if (json.ValueKind != JsonValueKind.Object)
                throw new FormatException("this is not an object. Use a file from `aq journal export`");
            if (json.TryGetProperty("kind", out _)) return ParseOther(json, GetText(json, "persistence_id"));
            if (json.TryGetProperty("error", out _)) throw new FormatException("this event is corrupt. Repair the line, or remove it");
            var sequenceNr = Get(json, "sequence_nr", "a whole number", value => value.GetInt64());
            if (sequenceNr < 1) throw new FormatException("\"sequence_nr\" must be at least 1");
            var payload = new Payload(
                Get(json, "serializer_id", "a number", value => value.GetInt32()), GetText(json, "serializer_manifest"), GetPayload(json));
            var timestamp = Get(json, "timestamp", "a time such as 2026-01-31T12:00:00Z", value => ParseTime(ToText(value)));
            var tags = Get(json, "tags", "a list of strings", value => value.EnumerateArray().Select(ToText).Distinct().ToArray());
            if (tags.Length > MaxTags) throw new FormatException($"an event can have at most {MaxTags} tags");
            Array.Sort(tags, StringComparer.Ordinal);
            var stored = new StoredEvent(sequenceNr, timestamp, GetText(json, "writer"), GetText(json, "manifest"), tags, payload);
            return new ExportedEvent(new(FoundEvent.NoOffset, GetText(json, "persistence_id"), stored));
        }
        catch (JsonException e)
        {
            throw Invalid(path, number, $"this is not JSON at byte {e.BytePositionInLine + 1}. Each event must be on one line");
        }
        catch (FormatException e)
        {
            throw Invalid(path, number, e.Message);
        }
    }

    private static ExportItem ParseOther(JsonElement json, string id) => GetText(json, "kind") switch
    {
        "snapshot" => new ExportedSnapshot(id, GetCount(json, "sequence_nr"), ParseSnapshot(json)),
        "record" => new ExportedRecord(
            id, GetMark(json, "deleted_to"), Get(json, "needs_snapshot", "true or false", value => value.GetBoolean()),
            Get(json, "checksum", "16 hexadecimal digits", value => ParseChecksum(ToText(value)))),
        "loss" => new ExportedLoss(id, GetText(json, "error")),
        _ => throw new FormatException("\"kind\" must be snapshot, record or loss. Use the newest aq"),
    };

    private static SnapshotManifest ParseSnapshot(JsonElement json)
    {
        var timestamp = Get(
            json, "timestamp", "a time such as 2026-01-31T12:00:00Z",
            value => DateTime.Parse(ToText(value), CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind));
        var payload = new Payload(
            Get(json, "serializer_id", "a number", value => value.GetInt32()), GetText(json, "serializer_manifest"), GetPayload(json));
        return new(timestamp, payload) { Basis = json.TryGetProperty("last_event", out _) ? GetMark(json, "last_event") : null };
    }

    private static long ParseChecksum(string text) =>
        long.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var number) ? number : throw new FormatException();

    private static EventMark GetMark(JsonElement json, string name) =>
        new(GetCount(json, name), Get(json, "last_writer", "a whole number", value => value.GetInt32()));

    private static long GetCount(JsonElement json, string name) =>
        Get(json, name, "a whole number from 0", value => value.GetInt64() is >= 0 and var number ? number : throw new FormatException());

    private static T Get<T>(JsonElement json, string name, string wanted, Func<JsonElement, T> read)
    {
        try
        {
            return read(json.GetProperty(name));
        }
        catch (Exception e) when (e is KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new FormatException($"\"{name}\" must be {wanted}", e);
        }
    }

    private static string GetText(JsonElement json, string name) => Get(json, name, "a text", ToText);

    private static string ToText(JsonElement value) => value.GetString() ?? throw new FormatException();

    /// <summary>The export writes ticks for a timestamp that is no date.</summary>
    private static long ParseTime(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out var ticks)
        ? ticks
        : DateTimeOffset.Parse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal).UtcTicks;

    /// <summary>Somebody who repairs an event may edit only one of its two forms.</summary>
    private static byte[] GetPayload(JsonElement json)
    {
        var isReadable = json.TryGetProperty("payload", out var readable);
        if (isReadable && !json.TryGetProperty("payload_base64", out _)) return System.Text.Encoding.UTF8.GetBytes(readable.GetRawText());
        var exact = Get(json, "payload_base64", "Base64", value => value.GetBytesFromBase64());
        if (!isReadable) return exact;
        using var stored = EventOutput.Compact(exact) is { } compact ? JsonDocument.Parse(compact) : null;
        return stored is not null && JsonElement.DeepEquals(stored.RootElement, readable)
            ? exact
            : throw new FormatException("\"payload\" and \"payload_base64\" differ. Remove the one that is wrong");
    }
}
