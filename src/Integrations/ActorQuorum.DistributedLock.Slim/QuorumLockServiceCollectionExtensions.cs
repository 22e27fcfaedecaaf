using ActorQuorum.DistributedLock;
using ActorQuorum.GenericHost;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds locks to an application that uses dependency injection.</summary>
public static class QuorumLockServiceCollectionExtensions
{
    /// <summary>Adds <see cref="QuorumLocks"/> and DistributedLock's providers of locks, semaphores and reader-writer locks.</summary>
    /// <param name="services">The service collection.</param>
    /// <param name="store">A factory for the cluster's store, or null to use the host's node or client.</param>
    /// <param name="options">The lock settings, or null for the defaults.</param>
    /// <returns>The same service collection.</returns>
    public static IServiceCollection AddQuorumLocks(
        this IServiceCollection services, Func<IServiceProvider, QuorumStore>? store = null, QuorumLockOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        HostedQuorum.AddTo(services);
        store ??= provider => provider.GetRequiredService<HostedQuorum>().GetStore(nameof(AddQuorumLocks));
        HostedLocks.Add(services, store, options);
        services.TryAddSingleton<IDistributedLockProvider, QuorumDistributedLockProvider>();
        services.TryAddSingleton<IDistributedSemaphoreProvider, QuorumDistributedLockProvider>();
        services.TryAddSingleton<IDistributedReaderWriterLockProvider, QuorumDistributedLockProvider>();
        return services;
    }

    /// <inheritdoc cref="AddQuorumLocks"/>
    /// <summary>
    /// Adds the same services as <see cref="AddQuorumLocks"/>, but sets <see cref="QuorumDistributedLockProvider.IsStrict"/> on the
    /// providers.
    /// </summary>
    public static IServiceCollection AddStrictQuorumLocks(
        this IServiceCollection services, Func<IServiceProvider, QuorumStore>? store = null, QuorumLockOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddSingleton<IDistributedLockProvider>(Create);
        services.TryAddSingleton<IDistributedSemaphoreProvider>(Create);
        services.TryAddSingleton<IDistributedReaderWriterLockProvider>(Create);
        return services.AddQuorumLocks(store, options);

        static QuorumDistributedLockProvider Create(IServiceProvider provider) =>
            new(provider.GetRequiredService<QuorumLocks>()) { IsStrict = true };
    }
}
