using ActorQuorum.Durability.Values;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform;

namespace ActorQuorum.Tests.Node.Instances;

internal static class LocalRequestPools
{
    /// <summary>Creates a pool without a node. A hash of the store reads <paramref name="hashClock"/> on its own thread.</summary>
    public static LocalRequestPool Create(MemoryBudget? memory = null, TimeProvider? hashClock = null) => new(
        memory ?? MemoryBudget.Unlimited,
        new(
            ValueReader.Direct, getLatest: () => null, new(long.MaxValue, hashClock ?? TimeProvider.System), new(), Eventually.Deadline,
            stopped: new TaskCompletionSource().Task));
}
