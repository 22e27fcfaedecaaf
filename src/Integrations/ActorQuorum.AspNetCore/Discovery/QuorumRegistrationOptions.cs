using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>Options for a replica's registration in service discovery.</summary>
public sealed record QuorumRegistrationOptions
{
    /// <summary>The URLs at which others reach this replica. The default is the URLs at which its server listens.</summary>
    public IReadOnlyList<Uri>? Addresses { get; init; }

    /// <summary>
    /// Replaces the host in the server's URLs. By default, a server that listens on all interfaces registers the address of the first
    /// interface that has a gateway.
    /// </summary>
    public string? Host { get; init; }

    /// <summary>Selects one port of a server that has several, such as its port for gRPC. By default, all are used.</summary>
    public int? Port { get; init; }

    /// <summary>
    /// Selects health checks to run every two seconds. While any of them is unhealthy, the replica is deregistered. By default, no checks
    /// run.
    /// </summary>
    public Func<HealthCheckRegistration, bool>? HealthChecks { get; init; }

    /// <summary>
    /// The TTL of the registration, which is how long a crashed replica stays in service discovery. The default is 10 seconds. The value
    /// must be between 2 seconds and 1 day.
    /// </summary>
    public TimeSpan TimeToLive
    {
        get;
        init => field = value >= TimeSpan.FromSeconds(2) && value <= TimeSpan.FromDays(1)
            ? value
            : throw new ArgumentOutOfRangeException(nameof(value), value, "The TTL must be between 2 seconds and 1 day.");
    } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a stopping replica keeps serving after it has deregistered, so that its callers can learn of the change. The default is 2
    /// seconds. The value must be between zero and 1 hour.
    /// </summary>
    public TimeSpan LeaveDelay
    {
        get;
        init => field = value >= TimeSpan.Zero && value <= TimeSpan.FromHours(1)
            ? value
            : throw new ArgumentOutOfRangeException(nameof(value), value, "LeaveDelay must be between zero and 1 hour.");
    } = TimeSpan.FromSeconds(2);
}
