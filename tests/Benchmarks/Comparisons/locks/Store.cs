using ActorQuorum.Client;
using ActorQuorum.DistributedLock;
using ActorQuorum.Locks;
using Medallion.Threading;
using Medallion.Threading.Postgres;
using Medallion.Threading.Redis;
using StackExchange.Redis;

namespace ActorQuorum.LockBenchmark;

/// <summary>A lock service, with one provider for each replica of a simulated application. The replicas share no connections.</summary>
internal sealed record Store(string Name, IReadOnlyList<IDistributedLockProvider> Replicas)
{
    private const int ReplicaCount = 8;

    /// <summary>Connects to the store that an argument of the form NAME=HOST:PORT,... describes.</summary>
    public static Store Connect(string argument)
    {
        if (argument.Split('=') is not [var name, var endpoints])
            throw new FormatException($"\"{argument}\" is neither an option nor of the form NAME=HOST:PORT,...");
        return new(name, [.. Enumerable.Range(0, ReplicaCount).Select(replica => CreateProvider(name, endpoints.Split(','), replica))]);
    }

    private static IDistributedLockProvider CreateProvider(string name, string[] endpoints, int replica) => name switch
    {
        "actorquorum" => new QuorumDistributedLockProvider(new QuorumLocks(new QuorumClient(endpoints).Store)),
        // Npgsql keeps one connection pool for each connection string, so the application name gives each replica its own pool.
        "postgres" => new PostgresDistributedSynchronizationProvider($"Host={endpoints[0]};Username=postgres;Application Name=r{replica}"),
        "redis" or "redlock" => new RedisDistributedSynchronizationProvider(
            [.. endpoints.Select(endpoint => ConnectionMultiplexer.Connect(endpoint).GetDatabase())]),
        _ => throw new FormatException($"unknown store \"{name}\""),
    };
}
