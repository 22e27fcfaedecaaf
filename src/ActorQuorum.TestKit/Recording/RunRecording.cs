using System.Text.Json;

namespace ActorQuorum.TestKit.Recording;

/// <summary>
/// The recorded part of a run, for the replay page. <c>Marks</c> contains the key events of the whole run as JSON. All times in
/// the JSON are microseconds of virtual time.
/// </summary>
internal sealed record RunRecording(
    TimeSpan End, GuaranteeViolationException? Violation, byte[] Marks, IReadOnlyCollection<RecordedSlice> Slices)
{
    /// <summary>Executes a run and records part of it. A failure is stored in the recording instead of being thrown.</summary>
    public static RunRecording Record(SimulationRun run, RecordingWindow window, CancellationToken cancellationToken)
    {
        var recorder = run.Cluster.Record(window, cancellationToken);
        try
        {
            run.Execute(cancellationToken);
            return recorder.End(violation: null);
        }
        catch (GuaranteeViolationException violation)
        {
            return recorder.End(violation);
        }
#pragma warning disable CA1031 // Any other exception is a failure of the run as well.
        catch (Exception failure) when (failure is not OperationCanceledException)
#pragma warning restore CA1031
        {
            return recorder.End(new(failure.GetType().Name, failure.Message));
        }
    }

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
