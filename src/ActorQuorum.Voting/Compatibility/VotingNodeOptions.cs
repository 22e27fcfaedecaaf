using System.Text.Json.Serialization;

namespace ActorQuorum.Voting;

// An obsolete property name, kept so that existing applications still compile.
public sealed partial record VotingNodeOptions
{
    [Obsolete("Use MaxPause.", DiagnosticId = Obsoletion.Id)]
    [JsonIgnore]
    public TimeSpan LongestPause { get => MaxPause; init => MaxPause = value; }
}
