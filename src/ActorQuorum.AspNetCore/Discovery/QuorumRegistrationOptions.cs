using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>How a replica tells others where it is.</summary>
public sealed record QuorumRegistrationOptions
{
    /// <summary>The URLs at which others reach this replica. By default, they are those at which its server listens.</summary>
    public IReadOnlyList<Uri>? Addresses { get; init; }

    /// <summary>
    /// The host in the server's URLs. By default, a server that listens on all interfaces gets the address of the first one with a gateway.
    /// </summary>
    public string? Host { get; init; }

    /// <summary>Selects one port of a server that has several, such as its port for gRPC. By default, all are used.</summary>
    public int? Port { get; init; }

    /// <summary>Selects health checks that run every two seconds. While one is unhealthy, the replica is not listed.</summary>
    public Func<HealthCheckRegistration, bool>? HealthChecks { get; init; }

    /// <summary>How long a replica that has crashed is still found. From 2 seconds to a day, and 10 seconds by default.</summary>
    public TimeSpan TimeToLive
    {
        get;
        init => field = value >= TimeSpan.FromSeconds(2) && value <= TimeSpan.FromDays(1)
            ? value
            : throw new ArgumentOutOfRangeException(nameof(value), value, "The time to live must be between 2 seconds and 1 day.");
    } = TimeSpan.FromSeconds(10);

    /// <summary>How long the replica keeps serving after it has left, so that all callers learn of that. By default, 2 seconds.</summary>
    public TimeSpan LeaveDelay
    {
        get;
        init => field = value >= TimeSpan.Zero && value <= TimeSpan.FromHours(1)
            ? value
            : throw new ArgumentOutOfRangeException(nameof(value), value, "The delay must be between zero and 1 hour.");
    } = TimeSpan.FromSeconds(2);
}
