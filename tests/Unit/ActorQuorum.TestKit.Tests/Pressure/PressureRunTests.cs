using ActorQuorum.Proofs.Loads;
using ActorQuorum.Proofs.Pressure;
using ActorQuorum.Proofs.SickMinorities;

namespace ActorQuorum.TestKit.Tests.Pressure;

public sealed class PressureRunTests
{
    private const ulong MaxSweepSeeds = 60;

    [Fact]
    [Trait("Length", "long")]
    public void A_store_that_filled_its_disk_accepts_puts_after_the_delete() => Run(90, LoadKind.Fill);

    [Fact]
    [Trait("Length", "long")]
    public void The_end_of_a_large_lease_on_a_full_disk_stops_no_reads() => Run(37, LoadKind.LargeLease);

    [Fact]
    [Trait("Length", "long")]
    public void A_backlog_of_upkeep_costs_no_holder_its_lock() => Run(150, LoadKind.Overwrite, AdverseCondition.SlowUpkeepDisk);

    [Fact]
    [Trait("Length", "long")]
    public void Slow_merges_cost_no_holder_its_lock() => Run(168, LoadKind.Churn, AdverseCondition.SlowMerges);

    [Fact]
    [Trait("Length", "long")]
    public void Overwritten_long_keys_count_as_much_as_their_files_take() => Run(52, LoadKind.Overwrite);

    [Fact]
    [Trait("Length", "long")]
    public void Values_leave_the_disk_although_the_tombstones_of_their_keys_have_no_room() => Run(6083, LoadKind.LargeLease);

    [Fact]
    [Trait("Length", "long")]
    public void A_member_without_room_for_its_next_snapshot_frees_its_garbage() =>
        Run(6181, LoadKind.LargeLease, AdverseCondition.SharedDisk);

    [Fact]
    [Trait("Length", "long")]
    public void A_snapshot_that_is_larger_than_the_last_one_does_not_fill_the_disk() => Run(6250, LoadKind.Overwrite);

    [Fact]
    [Trait("Length", "long")]
    public void A_call_that_waits_on_a_full_leader_moves_to_its_successor() => Run(841039, LoadKind.Fill, AdverseCondition.SharedDisk);

    [Fact]
    [Trait("Length", "long")]
    public void A_node_that_has_just_restarted_does_not_count_as_idle() => Run(1500198, LoadKind.Fill, AdverseCondition.Crashes);

    [Fact]
    [Trait("Length", "long")]
    public void The_nodes_allow_the_wide_transactions_of_a_shape() =>
        Run(1798729621005, LoadKind.Churn).Shape.PutsPerRequest.ShouldBeGreaterThan(LoadShape.UsualTxnOperations);

    [Fact]
    [Trait("Length", "long")]
    public void The_same_seed_gives_the_same_run() =>
        Run(4, LoadKind.Churn, AdverseCondition.Crashes).Cluster.TraceHash.ShouldBe(Run(4, LoadKind.Churn).Cluster.TraceHash);

    [Fact]
    [Trait("Length", "long")]
    public void A_failed_run_names_each_violated_guarantee_and_its_shape()
    {
        var run = new PressureRun(new() { Seed = 13 });
        run.Cluster.Simulation.After(TimeSpan.FromSeconds(5), () => run.Cluster.Partition());

        var violation = Should.Throw<GuaranteeViolationException>(run.Execute);

        violation.Message.ShouldContain("HoldersKeepTheirLeases: at ");
        violation.Message.ShouldContain("ReadsAreServed: at ");
        violation.Message.ShouldContain("DeletesAreServed: at ");
        violation.Message.ShouldEndWith($"shape: {run.Shape}");
    }

    [Fact]
    [Trait("Length", "long")]
    public void The_first_seeds_pass_and_reach_every_event()
    {
        var missing = Enum.GetValues<PressureEvent>().ToHashSet();
        for (ulong seed = 1; seed <= MaxSweepSeeds && missing.Count > 0; seed++)
        {
            var run = new PressureRun(new() { Seed = seed, IsHarsh = true });
            Should.NotThrow(run.Execute, $"aq simulate --seed {seed} --runs pressure");
            missing.ExceptWith(run.Counts.Where(count => count.Value > 0).Select(count => count.Key));
        }

        missing.ShouldBeEmpty();
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_leader_whose_disk_other_files_fill_keeps_the_history_for_watches() =>
        Should.NotThrow(new DegradedMinorityRun(new() { Seed = 50194 }).Execute);

    [Fact]
    [Trait("Length", "long")]
    public void The_first_seeds_with_a_sick_minority_pass_and_reach_every_sickness()
    {
        var missing = Enum.GetValues<Degradation>().ToHashSet();
        for (ulong seed = 1; seed <= MaxSweepSeeds && missing.Count > 0; seed++)
        {
            var run = new DegradedMinorityRun(new() { Seed = seed });
            Should.NotThrow(run.Execute, $"aq simulate --seed {seed} --runs sick");
            missing.ExceptWith(run.Degradations);
        }

        missing.ShouldBeEmpty();
    }

    /// <summary>Also checks the shape, because a change to <see cref="LoadShape.CreateRandom"/> gives a seed another one.</summary>
    private static PressureRun Run(ulong seed, LoadKind kind, params AdverseCondition[] hardships)
    {
        var run = new PressureRun(new() { Seed = seed });
        run.Shape.Writers.ShouldContain(kind);
        hardships.ShouldBeSubsetOf(run.Shape.AdverseConditions);
        run.Execute();
        return run;
    }
}
