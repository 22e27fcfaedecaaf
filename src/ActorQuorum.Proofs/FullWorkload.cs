using ActorQuorum.TestKit;

namespace ActorQuorum.Proofs;

/// <summary>The run with faults, as <c>aq simulate</c> makes it by default.</summary>
internal static class FullWorkload
{
    public static SimulationOptions For(ulong seed) => new()
    {
        Seed = seed,
        Changes = seed % 2 == 0,
        Upgrades = seed % 3 == 0,
        Compacts = true,
        CompactsItself = true,
        Snapshots = true,
        Leases = true,
        ChoosesPriorities = true,
        IdempotencyKeys = true,
        Bursts = true,
        SlowReaders = true,
        LargeSnapshots = seed % 5 == 0,
        SilentCuts = true,
        IsHarsh = seed % 13 > 3,
        Journal = seed % 7 < 3,
        Processors = seed % 11 < 5,
    };
}
