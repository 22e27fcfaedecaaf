using System.Text.Json.Serialization;

namespace ActorQuorum.TestKit.Processes;

// Obsolete names of the latency bounds, kept so that existing tests still compile.
public sealed partial record DiskLatency
{
    [Obsolete("Use Min.", DiagnosticId = Obsoletion.Id)]
    [JsonIgnore]
    public TimeSpan Least { get => Min; init => Min = value; }

    [Obsolete("Use Max.", DiagnosticId = Obsoletion.Id)]
    [JsonIgnore]
    public TimeSpan Most { get => Max; init => Max = value; }
}
