using System.Text.Json.Serialization;

namespace ActorQuorum.Configuration;

// The obsolete members of DiscoveryOptions, kept so that applications written for earlier releases still work.
public sealed partial record DiscoveryOptions
{
    /// <summary>The former name of <see cref="MaxPause"/>.</summary>
    [Obsolete("Use MaxPause.", DiagnosticId = Obsoletion.Id)]
    [JsonIgnore]
    public TimeSpan LongestPause { get => MaxPause; init => MaxPause = value; }
}
