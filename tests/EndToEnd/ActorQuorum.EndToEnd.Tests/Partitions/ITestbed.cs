using ActorQuorum.Locks;
using ActorQuorum.Stores;

namespace ActorQuorum.EndToEnd.Tests.Partitions;

/// <summary>What the code of a scenario's program gets, in the simulator and with real nodes.</summary>
internal sealed record Application(QuorumStore Store, QuorumLocks Locks, TimeProvider Time);

/// <summary>
/// The nodes n1, n2 and n3, and programs with a client each, on a network that a scenario controls. The methods mean the same as those of
/// <c>SimulatedCluster</c>.
/// </summary>
internal interface ITestbed
{
    static string[] Nodes { get; } = ["n1", "n2", "n3"];

    /// <summary>Starts code in one of the testbed's programs. Await the result only after it has completed.</summary>
    Task<T> Start<T>(string program, Func<Application, Task<T>> work);

    /// <summary>Starts a write of a key, and isolates its program after the write is applied and before the response arrives.</summary>
    Task<Task<T>> StartAndLoseResponseAsync<T>(string program, string key, Func<Application, Task<T>> write);

    void Partition(params string[][] sides);

    void Isolate(string program);

    void Heal();

    void Crash(string program);

    Task CrashLeaderAsync();

    Task RunForAsync(TimeSpan time);

    Task RunUntilAsync(Func<bool> condition, string what);

    /// <summary>Waits until the given nodes have no leader, and all others have one that is among those others.</summary>
    Task RunUntilLeaderlessAsync(params string[] nodes);

    /// <summary>Waits until every running node has passed on all requests that it still holds, and then reads a key.</summary>
    Task<StoreEntry?> ReadSettledAsync(string key);
}
