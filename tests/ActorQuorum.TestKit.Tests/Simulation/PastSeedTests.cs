using System.Collections.Immutable;
using ActorQuorum.TestKit.Faults;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>
/// Seeds that once failed, with the settings used at the time. Their runs have changed since then, so they may no longer reach their
/// bugs. docs/internals/proof.md lists the tests that fail if a bug in the product returns.
/// </summary>
public sealed class PastSeedTests
{
    /// <summary>The faults that existed at the time. With a different set of faults, the same seed produces a different run.</summary>
    private static readonly ImmutableArray<FaultKind> s_upToReordering = [.. Nemesis.All.Where(fault => fault <= FaultKind.Reordering)];
    private static readonly ImmutableArray<FaultKind> s_upToSolo = [.. Nemesis.All.Where(fault => fault <= FaultKind.Solo)];

    [Theory]
    [InlineData(2, "a flush failed after the end of the faults")]
    [InlineData(4, "a start on a full disk, and a late election of a leader in an old term")]
    [InlineData(13267, "a restarted follower accepted an answer to a request of its previous process")]
    [InlineData(1022, "a disk was lost after its acknowledgement was sent")]
    [InlineData(1795189767029, "the simulated network delivered a forwarded delete twice, which TCP never does")]
    public void A_seed_that_found_a_bug_passes_now(ulong seed, string bug)
    {
        var report = new SimulationRun(new() { Seed = seed, Nodes = 5, Duration = TimeSpan.FromSeconds(30), Faults = s_upToReordering })
            .Execute();
        report.Coverage.Commits.ShouldBeGreaterThan(0, bug);
    }

    [Theory]
    [InlineData(2, "the only founder of a cluster lost its disk after other members had joined, and was restarted without --join")]
    public void A_seed_with_a_growing_cluster_passes_now(ulong seed, string bug)
    {
        var report = new SimulationRun(new()
        {
            Seed = seed, Nodes = 1, Faults = [FaultKind.Wipe, FaultKind.Partition], Compacts = true, Snapshots = true, Changes = true,
        }).Execute();
        report.Coverage.Wipes.ShouldBeGreaterThan(0, bug);
    }

    [Theory]
    [InlineData(830038, "a detached leader sent itself a membership change in an endless loop")]
    [InlineData(7412052, "a leader requested a snapshot for a member that it removed in the same turn, and stopped")]
    public void A_seed_with_changing_members_passes_now(ulong seed, string bug)
    {
        var report = new SimulationRun(new() { Seed = seed, Faults = s_upToSolo, Compacts = true, Snapshots = true, Changes = true })
            .Execute();
        report.Coverage.Changes.ShouldBeGreaterThan(0, bug);
    }

    [Theory]
    [InlineData(15, "the hash of a small state took too long, so that no check ended in time and the damage remained")]
    [InlineData(511, "the history was compacted between the last wait and the comparison")]
    public void A_seed_with_flipped_bits_passes_now(ulong seed, string bug)
    {
        var report = new SimulationRun(new()
        {
            Seed = seed,
            Faults =
            [
                FaultKind.FlipBit, FaultKind.Crash, FaultKind.Partition, FaultKind.Pause, FaultKind.HandOver, FaultKind.PowerLoss,
                FaultKind.FullDisk, FaultKind.Loss,
            ],
            Compacts = true, CompactsItself = true, Snapshots = true, Leases = true,
        }).Execute();
        report.Coverage.Commits.ShouldBeGreaterThan(0, bug);
    }

    [Theory]
    [InlineData(910158, "a pre-vote was counted for another node that ran in the middle of a turn")]
    public void A_seed_with_interrupted_changes_passes_now(ulong seed, string bug)
    {
        var faults = Nemesis.All.Where(fault => fault <= FaultKind.InterruptedChange);
        var report = new SimulationRun(new() { Seed = seed, Faults = [.. faults], Compacts = true, Snapshots = true, Changes = true })
            .Execute();
        report.Coverage.Changes.ShouldBeGreaterThan(0, bug);
    }
}
