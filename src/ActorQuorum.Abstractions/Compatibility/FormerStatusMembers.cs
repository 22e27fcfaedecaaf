using System.Text.Json.Serialization;

namespace ActorQuorum;

public sealed partial record NodeStatus
{
    [Obsolete("Use CanVote.", DiagnosticId = Obsoletion.Id)]
    [JsonIgnore]
    public bool IsProven { get => CanVote; init => CanVote = value; }
}
