using System.Buffers;
using System.Globalization;
using System.Text.Json;
using System.Text.Unicode;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using Google.Protobuf;

namespace ActorQuorum.Cli.Output;

/// <summary>
/// Writes Akka.Persistence events one per line, as text or JSON, for <c>aq journal show</c> and <c>aq journal export</c>.
/// <c>EventFile</c> reads the JSON form.
/// </summary>
/// <param name="output">A buffered stream.</param>
/// <param name="format">The output format. The table format prints the plain lines with truncated payloads.</param>
/// <param name="hasOffsets">Whether to print each event's journal offset. A query by persistence ID has none.</param>
/// <param name="isExact">Whether a JSON payload is also written as its exact bytes in Base64.</param>
internal sealed class EventOutput(Stream output, OutputFormat format, bool hasOffsets, bool isExact = false)
{
    private const int ShortLength = 60;

    /// <summary>Returns a payload without white space, or null if it is not JSON of up to 64 levels.</summary>
    public static byte[]? Compact(byte[] payload)
    {
        if (!Utf8.IsValid(payload)) return null;
        try
        {
            // Skip a UTF-8 byte order mark.
            using var document = JsonDocument.Parse(payload.AsMemory(payload is [0xef, 0xbb, 0xbf, ..] ? 3 : 0));
            return Render(document.WriteTo);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    public void Write(FoundEvent found)
    {
        output.Write(format == OutputFormat.Json ? ToJson(found) : System.Text.Encoding.UTF8.GetBytes(ToText(found)));
        output.WriteByte((byte)'\n');
    }

    /// <summary>
    /// Writes one line of an export. Every item except an event has a <c>kind</c> property: <c>snapshot</c>, <c>record</c> (the metadata of
    /// a persistence ID) or <c>loss</c> (data that could not be exported).
    /// </summary>
    public void Write(ExportItem item)
    {
        if (item is ExportedEvent exported)
        {
            Write(exported.Found);
            return;
        }

        output.Write(Render(json => json.WriteObject(() => WriteFields(json, item))));
        output.WriteByte((byte)'\n');
    }

    private static void WriteFields(Utf8JsonWriter json, ExportItem item)
    {
        json.WriteString("kind", item switch { ExportedSnapshot => "snapshot", ExportTrailer => "record", _ => "loss" });
        json.WriteString("persistence_id", item.PersistenceId);
        switch (item)
        {
            case ExportedSnapshot(_, var sequenceNr, var snapshot):
                json.WriteNumber("sequence_nr", sequenceNr);
                json.WriteString("timestamp", $"{snapshot.Timestamp:O}");

                if (snapshot.LastEvent is { } lastEvent)
                {
                    json.WriteNumber("last_event", lastEvent.SequenceNr);
                    json.WriteNumber("last_writer", lastEvent.WriterHash);
                }

                json.WriteNumber("serializer_id", snapshot.Payload.SerializerId);
                json.WriteString("serializer_manifest", snapshot.Payload.Manifest);
                json.WriteBase64String("payload_base64", snapshot.Payload.Bytes);
                break;
            case ExportTrailer trailer:
                json.WriteNumber("deleted_to", trailer.Deleted.SequenceNr);
                json.WriteNumber("last_writer", trailer.Deleted.WriterHash);
                json.WriteBoolean("needs_snapshot", trailer.NeedsSnapshot);
                json.WriteString("checksum", $"{trailer.Checksum:x16}");
                break;
            case ExportedLoss loss:
                json.WriteString("error", loss.Problem);
                break;
        }
    }

    private static byte[] Render(Action<Utf8JsonWriter> write)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, JsonOutput.Options)) write(json);
        return buffer.WrittenSpan.ToArray();
    }

    private static string Time(long ticks) => ticks >= 0 && ticks <= DateTime.MaxValue.Ticks
        ? new DateTime(ticks, DateTimeKind.Utc).ToString("O", CultureInfo.InvariantCulture)
        : $"{ticks}";

    private string ToText(FoundEvent found)
    {
        var (_, id, stored) = found;
        var offset = hasOffsets ? $"{found.OffsetText}  " : "";
        var label = $"{offset}{TerminalText.Escape(id)} #{stored.SequenceNr}";
        if (stored.Corruption is { } corruption) return $"{label}  {corruption.Message}";
        var bytes = UnsafeByteOperations.UnsafeWrap(Compact(stored.Payload.Bytes) ?? stored.Payload.Bytes);
        string[] parts =
        [
            label, Time(stored.Timestamp), $"[{TerminalText.Escape(string.Join(", ", stored.Tags))}]", TerminalText.Escape(stored.Manifest),
            TerminalText.Escape(stored.Payload.Manifest), PairTable.Text(bytes, format == OutputFormat.Table ? ShortLength : int.MaxValue),
        ];
        return string.Join("  ", parts.Where(part => part.Length > 0));
    }

    private byte[] ToJson(FoundEvent found) => Render(json => json.WriteObject(() =>
    {
        var (_, id, stored) = found;

        // The offset is a string, because JavaScript and jq would round a number of this size.
        if (hasOffsets && found.Offset != FoundEvent.NoOffset) json.WriteString("offset", found.OffsetText);
        json.WriteString("persistence_id", id);
        json.WriteNumber("sequence_nr", stored.SequenceNr);
        if (stored.Corruption is { } corruption)
        {
            json.WriteString("error", corruption.Message);
            return;
        }

        json.WriteString("timestamp", Time(stored.Timestamp));
        json.WriteStartArray("tags");
        foreach (var tag in stored.Tags) json.WriteStringValue(tag);
        json.WriteEndArray();
        json.WriteString("manifest", stored.Manifest);
        json.WriteString("writer", stored.WriterGuid);
        json.WriteNumber("serializer_id", stored.Payload.SerializerId);
        json.WriteString("serializer_manifest", stored.Payload.Manifest);
        var payload = Compact(stored.Payload.Bytes);
        if (payload is null || isExact) json.WriteBase64String("payload_base64", stored.Payload.Bytes);
        if (payload is null) return;
        json.WritePropertyName("payload");
        json.WriteRawValue(payload, skipInputValidation: true);
    }));
}
