using System.Text.Json.Serialization;

namespace ActorQuorum.TestKit.Processes;

public sealed partial record DiskLatency
{
    [Obsolete("Use Min.", DiagnosticId = Obsoletion.Id)]
    [JsonIgnore]
    public TimeSpan Least { get => Min; init => Min = value; }

    [Obsolete("Use Max.", DiagnosticId = Obsoletion.Id)]
    [JsonIgnore]
    public TimeSpan Most { get => Max; init => Max = value; }
}
