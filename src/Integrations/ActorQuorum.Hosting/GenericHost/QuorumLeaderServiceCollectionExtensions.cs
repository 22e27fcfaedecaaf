using System.Diagnostics.CodeAnalysis;
using ActorQuorum;
using ActorQuorum.GenericHost;
using ActorQuorum.Locks;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds leader election for hosted services, so that only one replica of an application runs them.</summary>
public static class QuorumLeaderServiceCollectionExtensions
{
    /// <summary>Adds a hosted service that runs on one replica at a time.</summary>
    /// <remarks>
    /// <para>
    /// The replica that gets the service's lock creates <typeparamref name="T"/> in a new scope, and starts it. The service can inject a
    /// <see cref="LeaderTerm"/>. Its cancellation token is cancelled when the lock is lost or the host stops. An
    /// <see cref="IHostedLifecycleService"/> gets its additional calls around each start and each stop.
    /// </para>
    /// <para>
    /// After an exception, the service restarts in a second. The delay doubles with each failure, up to one minute. A service can overlap
    /// with its successor if it ignores its cancellation token or its process is paused, so protect external systems by using
    /// <see cref="LeaderTerm.Number"/> as a fencing token (docs/dotnet/fencing.md).
    /// </para>
    /// </remarks>
    /// <typeparam name="T">The service, usually a <see cref="BackgroundService"/>.</typeparam>
    /// <param name="services">The service collection.</param>
    /// <param name="name">
    /// The name of the lock, which must be the same on all replicas. If it is null, a host with an embedded node uses no lock and runs the
    /// service while that node is the Raft leader, and a host with only a client fails to start.
    /// </param>
    /// <param name="options">The settings of the lock, or null for the defaults.</param>
    /// <returns>The same service collection.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public static IServiceCollection AddLeaderHostedService<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this IServiceCollection services, string? name = null, QuorumLockOptions? options = null)
        where T : class, IHostedService
    {
        ArgumentNullException.ThrowIfNull(services);
        if (name is not null) ArgumentException.ThrowIfNullOrEmpty(name);
        HostedQuorum.AddTo(services);
        services.TryAddSingleton<HeldLeaderships>();
        services.TryAddScoped<LeaderScope>();
        services.TryAddScoped(provider => provider.GetRequiredService<LeaderScope>().Term);
        services.TryAddScoped<T>();

        // AddHostedService adds each type only once, but a class can run under several names.
        return name is null ? services.AddHostedService(Create) : services.AddSingleton<IHostedService>(Create);

        LeaderService<T> Create(IServiceProvider provider) => new(provider, name, options);
    }
}
