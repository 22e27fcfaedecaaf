using System.Text.Json.Serialization;

namespace ActorQuorum.Configuration;

public sealed partial record DiscoveryOptions
{
    [Obsolete("Use MaxPause.", DiagnosticId = Obsoletion.Id)]
    [JsonIgnore]
    public TimeSpan LongestPause { get => MaxPause; init => MaxPause = value; }
}
