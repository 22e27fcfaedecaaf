using System.Text.Json;

namespace ActorQuorum.TestKit.Cluster.Recording;

/// <summary>
/// The recorded part of a simulation, which a web page replays as an animation. <c>Marks</c> contains the key events of the whole run as
/// JSON. All times in the JSON are microseconds of virtual time.
/// </summary>
internal sealed record RunRecording(
    TimeSpan End, GuaranteeViolationException? Violation, byte[] Marks, IReadOnlyCollection<RecordedSlice> Slices)
{
    public void WriteTo(Stream stream)
    {
        using var writer = new Utf8JsonWriter(stream, new() { SkipValidation = true });
        writer.WriteStartObject();
        writer.WriteNumber("end", End.Ticks / TimeSpan.TicksPerMicrosecond);
        if (Violation is not null)
        {
            writer.WriteString("guarantee", Violation.Guarantee);
            writer.WriteString("reason", Violation.Message);
        }

        writer.WritePropertyName("marks");
        writer.WriteRawValue(Marks, skipInputValidation: true);
        writer.WriteStartArray("slices");
        foreach (var slice in Slices) slice.WriteTo(writer);
        writer.WriteEndArray();
        writer.WriteEndObject();
    }
}
