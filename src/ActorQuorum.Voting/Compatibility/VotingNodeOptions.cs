using System.Text.Json.Serialization;

namespace ActorQuorum.Voting;

public sealed partial record VotingNodeOptions
{
    [Obsolete("Use MaxPause.", DiagnosticId = Obsoletion.Id)]
    [JsonIgnore]
    public TimeSpan LongestPause { get => MaxPause; init => MaxPause = value; }
}
