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
        RecordedJson.Write(writer, RecordedJson.PreserveProperties(new
        {
            end = End.Ticks / TimeSpan.TicksPerMicrosecond,
            guarantee = Violation?.Guarantee,
            reason = Violation?.Message,
            marks = Marks,
            slices = Slices.Select(slice => slice.ToJsonObject()),
        }));
    }
}
