using System.Globalization;
using System.Text.Json;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;

namespace ActorQuorum.Cli.Journals;

/// <summary>
/// Parses a journal export file for <c>aq journal import</c> and <c>aq journal erase --exported</c>. The file is in JSON Lines, as written
/// by <see cref="EventOutput"/>. A line is an event unless its <c>kind</c> is <c>snapshot</c>, <c>record</c> (the metadata of a persistence
/// ID) or <c>loss</c> (data that could not be exported).
/// </summary>
internal static class EventFile
{
    /// <summary>An event can have 63 MiB, and a line can contain its payload twice: as JSON and as Base64.</summary>
    private const int MaxLineBytes = 256 << 20;

    private const int MaxTags = 4000;

    /// <summary>A payload can be nested 64 levels deep, and the line's own object adds one level.</summary>
    private static readonly JsonDocumentOptions s_options = new() { MaxDepth = 65 };

    /// <exception cref="CommandFailedException">The file cannot be read, or a line is invalid.</exception>
    public static IEnumerable<ExportItem> Read(string path)
    {
        using var input = TextInput.Open("events", path, MaxLineBytes, limitsLines: true);
        if (input.IsPipe)
            throw CommandFailedException.Usage($"{path} is a pipe, but an import reads twice. Save it to a file first.");
        while (input.ReadNonBlankLine() is { } line) yield return Parse(path, input.LineNumber, line) with { Line = input.LineNumber };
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
            if (json.TryGetProperty("kind", out _)) return ParseNonEvent(json, GetText(json, "persistence_id"));
            if (json.TryGetProperty("error", out _)) throw new FormatException("this event is corrupt. Repair the line, or remove it");
            var sequenceNr = Get(json, "sequence_nr", "a whole number", value => value.GetInt64());
            if (sequenceNr < 1) throw new FormatException("\"sequence_nr\" must be at least 1");
            var payload = ParsePayload(json);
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

    private static ExportItem ParseNonEvent(JsonElement json, string id) => GetText(json, "kind") switch
    {
        "snapshot" => new ExportedSnapshot(id, GetCount(json, "sequence_nr"), ParseSnapshot(json)),
        "record" => new ExportTrailer(
            id, GetFingerprint(json, "deleted_to"), Get(json, "needs_snapshot", "true or false", value => value.GetBoolean()),
            Get(json, "checksum", "16 hexadecimal digits", value => ParseChecksum(ToText(value)))),
        "loss" => new ExportedLoss(id, GetText(json, "error")),
        _ => throw new FormatException("\"kind\" must be snapshot, record or loss. Use the newest aq"),
    };

    private static SnapshotManifest ParseSnapshot(JsonElement json)
    {
        var timestamp = Get(
            json, "timestamp", "a time such as 2026-01-31T12:00:00Z",
            value => DateTime.Parse(ToText(value), CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind));
        var payload = ParsePayload(json);
        return new(timestamp, payload) { LastEvent = json.TryGetProperty("last_event", out _) ? GetFingerprint(json, "last_event") : null };
    }

    private static Payload ParsePayload(JsonElement json) =>
        new(Get(json, "serializer_id", "a number", value => value.GetInt32()), GetText(json, "serializer_manifest"), GetPayload(json));

    private static long ParseChecksum(string text) =>
        long.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var number) ? number : throw new FormatException();

    /// <summary>
    /// Reads an event's fingerprint: its sequence number, from the property <paramref name="name"/>, and a hash of the actor incarnation
    /// that wrote it.
    /// </summary>
    private static EventFingerprint GetFingerprint(JsonElement json, string name) =>
        new(GetCount(json, name), Get(json, "last_writer", "a whole number", value => value.GetInt32()));

    private static long GetCount(JsonElement json, string name) =>
        Get(json, name, "a whole number from 0", value => value.GetInt64() >= 0 ? value.GetInt64() : throw new FormatException());

    private static T Get<T>(JsonElement json, string name, string expected, Func<JsonElement, T> read)
    {
        try
        {
            return read(json.GetProperty(name));
        }
        catch (Exception e) when (e is KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new FormatException($"\"{name}\" must be {expected}", e);
        }
    }

    private static string GetText(JsonElement json, string name) => Get(json, name, "a text", ToText);

    private static string ToText(JsonElement value) => value.GetString() ?? throw new FormatException();

    /// <summary>Parses a timestamp into ticks. The export writes raw ticks for a timestamp that is not a valid date.</summary>
    private static long ParseTime(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out var ticks)
        ? ticks
        : DateTimeOffset.Parse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal).UtcTicks;

    /// <summary>
    /// Returns the payload from <c>payload</c> (JSON) or <c>payload_base64</c>. If both are present they must agree, because an operator
    /// who repairs an event might have edited only one.
    /// </summary>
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
