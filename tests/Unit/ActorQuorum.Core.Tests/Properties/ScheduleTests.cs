using ActorQuorum.Core.Tests.Harness;
using FsCheck;
using FsCheck.Fluent;

namespace ActorQuorum.Core.Tests.Properties;

/// <summary>
/// Runs random sequences of messages, faults, ticks and disk operations. Raft's guarantees must hold throughout, and the cluster
/// must recover after the last fault.
/// </summary>
[Trait("Row", "CO-8")]
public sealed class ScheduleTests
{
    private const ulong Seed = 2026;

    [Theory]
    [Trait("Kind", "search")]
    [Trait("Length", "long")]
    [InlineData(3, 80, 1800)]
    [InlineData(5, 40, 2500)]
    public void A_bootstrapped_cluster_keeps_all_guarantees(int members, int schedules, int length, ulong seed = Seed) =>
        Check(() => CoreCluster.Of(members), seed, schedules, length, minElections: schedules);

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(3, 30, 1500)]
    [InlineData(5, 20, 2000)]
    public void A_new_cluster_keeps_all_guarantees(int members, int schedules, int length, ulong seed = Seed) =>
        Check(() => CoreCluster.Fresh(members), seed, schedules, length, minElections: 1);

    /// <summary>
    /// The logs diverge as they do just before figure 8 (c). Each message carries one entry, so entries from earlier terms are
    /// replicated without an entry from the leader's own term.
    /// </summary>
    [Theory]
    [InlineData(Seed)]
    [Trait("Kind", "search")]
    [Trait("Length", "long")]
    public void A_cluster_that_starts_as_in_figure_8_keeps_all_guarantees(ulong seed) =>
        Check(
            () => CoreCluster.Of(
                5, n => n switch { 1 or 2 => [1, 2], 5 => [1, 3], _ => [1] }, _ => 3,
                o => o with { AppendSizeBytes = 1, AppendWindow = 2 }),
            seed, schedules: 80, length: 1500, minElections: 40);

    /// <summary>Members are added and removed, disks are lost, logs are compacted, and slow members get snapshots.</summary>
    [Theory]
    [Trait("Kind", "search")]
    [Trait("Row", "CO-3")]
    [InlineData(0, 16)]
    [InlineData(3, 16)]
    [Trait("Length", "long")]
    public void A_cluster_with_changing_members_keeps_all_guarantees(int trailing, int schedules, ulong seed = Seed)
    {
        var (joints, installed) = (0, 0);
        Check(
            () => CoreCluster.Of(3, o => o with { TrailingEntries = trailing, AppendSizeBytes = 200, AppendWindow = 4 }),
            seed, schedules, length: 3000, minElections: schedules, changesMembers: true, onCompleted: schedule =>
            {
                joints += schedule.Invariants.JointConfigurations;
                installed += schedule.Invariants.InstalledSnapshots;
            });
        joints.ShouldBeGreaterThan(schedules * 2, "schedules that never change the voters prove little");
        installed.ShouldBeGreaterThan(schedules * 2, $"too few snapshots were installed ({joints} joint configurations)");
    }

    private static void Check(
        Func<CoreCluster> createCluster, ulong seed, int schedules, int length, int minElections,
        bool changesMembers = false, Action<Schedule>? onCompleted = null)
    {
        var elections = 0;
        var committed = 0L;
        var reads = 0;
        var steps = Arb.From(Gen.Choose(0, 2_000_000_000).ArrayOf(length), numbers => Shrink(numbers));
        var property = Prop.ForAll(steps, numbers =>
        {
            var schedule = new Schedule(createCluster(), changesMembers);
            schedule.Run(numbers);
            elections += schedule.Invariants.Elections;
            committed += schedule.Invariants.Committed;
            reads += schedule.Invariants.ReadsConfirmed;
            schedule.Heal();
            onCompleted?.Invoke(schedule);
        });
        property.Check(Config.QuickThrowOnFailure.WithMaxTest(schedules).WithReplay(seed, 11));
        elections.ShouldBeGreaterThanOrEqualTo(minElections, "schedules without a leader prove little");
        if (minElections > 1)
        {
            committed.ShouldBeGreaterThan(minElections, "schedules without commits prove little");
            reads.ShouldBeGreaterThan(0);
        }
    }

    /// <summary>Removes halves and then smaller parts, so that a failing schedule becomes short enough to read.</summary>
    private static IEnumerable<int[]> Shrink(int[] numbers)
    {
        for (var piece = numbers.Length / 2; piece > 0; piece /= 2)
            for (var at = 0; at + piece <= numbers.Length; at += piece)
                yield return [.. numbers[..at], .. numbers[(at + piece)..]];
    }
}
