using ActorQuorum.TestKit;

namespace ActorQuorum.Proofs;

/// <summary>
/// The default options of <c>aq simulate</c>, with all workloads and faults. Some features are enabled for only a fraction of the seeds,
/// using coprime moduli so that all their combinations occur.
/// </summary>
internal static class FullWorkload
{
    public static SimulationOptions For(ulong seed) => new()
    {
        Seed = seed,
        Nodes = RandomSettings.ChooseNodes(seed),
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
