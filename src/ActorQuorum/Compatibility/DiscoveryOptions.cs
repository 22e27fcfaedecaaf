namespace ActorQuorum.Configuration;

public sealed partial record DiscoveryOptions
{
    [Obsolete("Use MaxPause.", DiagnosticId = Obsoletion.Id)]
    public TimeSpan LongestPause { get => MaxPause; init => MaxPause = value; }
}
