using System.Text.Json.Serialization;

namespace ActorQuorum;

// Obsolete member names of NodeStatus, kept so that code written for earlier releases still compiles.
public sealed partial record NodeStatus
{
    [Obsolete("Use CanVote.", DiagnosticId = Obsoletion.Id)]
    [JsonIgnore]
    public bool IsProven { get => CanVote; init => CanVote = value; }
}
