using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Registers <see cref="QuorumLocks"/> and <see cref="QuorumLeases"/> in a host's service collection, and sends warnings about lost locks
/// to the host's logger.
/// </summary>
internal static class HostedLocks
{
    private static readonly ServiceDescriptor s_default = ServiceDescriptor.Singleton(
        provider => new QuorumLocks(provider.GetRequiredService<HostedQuorum>().GetStore(nameof(QuorumLocks))));

    public static void AddDefault(IServiceCollection services)
    {
        HostedQuorum.AddTo(services);
        services.TryAdd(s_default);
        services.TryAddSingleton(provider => provider.GetRequiredService<HostedQuorum>().GetStore(nameof(QuorumLeases)).Leases);
    }

    /// <summary>
    /// Registers locks with a custom store and options. This replaces the registration of <see cref="AddDefault"/>, but not one that the
    /// application has made itself.
    /// </summary>
    public static void Add(IServiceCollection services, Func<IServiceProvider, QuorumStore> store, QuorumLockOptions? options)
    {
        services.Remove(s_default);
        services.TryAddSingleton(provider => new QuorumLocks(AttachLostLockLogger(store(provider), provider), options));
    }

    /// <summary>
    /// Makes <paramref name="store"/> log lost locks through the host's logger, and returns the store. The logger is resolved only when a
    /// lock is lost, because a logger provider can itself depend on the store.
    /// </summary>
    public static QuorumStore AttachLostLockLogger(QuorumStore store, IServiceProvider services)
    {
        var fallback = store.LogLostLock;
        store.LogLostLock = (name, cause) =>
        {
            if (FindLogger(services) is { } logger) LogLostLock(logger, name, cause);
            else fallback(name, cause);
        };
        return store;
    }

    public static void LogLostLock(ILogger logger, string name, string cause) =>
        logger.LogWarning("The lock {Lock} was lost: {Cause}", name, cause);

    private static ILogger<QuorumLocks>? FindLogger(IServiceProvider services)
    {
        try
        {
            return services.GetService<ILogger<QuorumLocks>>();
        }
        catch (ObjectDisposedException)
        {
            return null; // The lock has outlived its host.
        }
    }
}
