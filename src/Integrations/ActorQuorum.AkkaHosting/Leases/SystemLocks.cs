using System.Collections.Concurrent;
using ActorQuorum.Locks;
using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Leases;

/// <summary>
/// The locks that implement an actor system's leases. All leases with the same time to live share one keep-alive.
/// The locks are released only after the system has terminated, because its actors may rely on them until then.
/// </summary>
internal sealed class SystemLocks : IExtension
{
    private readonly ConcurrentDictionary<TimeSpan, Lazy<QuorumLocks>> _locks = new();

    private SystemLocks(ActorSystem system) => _ = system.WhenTerminated.ContinueWith(_ => ReleaseAsync(), TaskScheduler.Default);

    /// <summary>Returns the shared locks for this time to live.</summary>
    /// <exception cref="InvalidOperationException">ActorQuorum is not configured for this actor system.</exception>
    public static QuorumLocks GetOrCreate(ActorSystem system, TimeSpan timeToLive) =>
        system.WithExtension<SystemLocks, Provider>()._locks.GetOrAdd(
            timeToLive,
            static (time, system) =>
                new(() => new(QuorumSetup.GetStore(system), QuorumSetup.GetLockOptions(system) with { TimeToLive = time })),
            system).Value;

    private async Task ReleaseAsync()
    {
        foreach (var locks in _locks.Values)
            if (locks.IsValueCreated) await locks.Value.DisposeAsync().ConfigureAwait(false);
    }

    private sealed class Provider : ExtensionIdProvider<SystemLocks>
    {
        public override SystemLocks CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
