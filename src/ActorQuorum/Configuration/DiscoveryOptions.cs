namespace ActorQuorum.Configuration;

/// <summary>
/// Settings for how nodes find each other by UDP broadcast (<c>discovery</c>). They apply only to the broadcast election
/// (<see cref="ElectionProtocol.Constant"/>), which has no configured member list.
/// </summary>
public sealed record DiscoveryOptions
{
    /// <summary>The host:port to listen on for other nodes. 0.0.0.0 means all addresses (<c>discovery.listen</c>).</summary>
    public string Listen { get; init; } = "0.0.0.0:8080";

    /// <summary>The address that other nodes connect to; null to detect it (<c>discovery.advertise</c>).</summary>
    public string? Advertise { get; init; }

    /// <summary>The IPv4 address for broadcasts (<c>discovery.address</c>).</summary>
    public string Address { get; init; } = "255.255.255.255";

    /// <summary>The UDP port for broadcasts, the same for all nodes in the network (<c>discovery.port</c>).</summary>
    public int Port { get; init; } = 5595;

    /// <summary>The initial interval between announcements (<c>discovery.first-pause</c>).</summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The maximum interval between announcements (<c>discovery.longest-pause</c>).</summary>
    public TimeSpan MaxPause { get; init; } = TimeSpan.FromSeconds(5);
}
