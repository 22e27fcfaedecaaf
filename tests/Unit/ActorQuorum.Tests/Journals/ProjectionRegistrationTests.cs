using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Tests.Journals.Fakes;

namespace ActorQuorum.Tests.Journals;

/// <summary>A registration is the record of a projection in each cluster of its journal.</summary>
[Trait("Kind", "gate")]
public sealed class ProjectionRegistrationTests : VirtualTimeTests
{
    private JournalClusterClient First => Journal.Connect().Journal.Topology!.Clusters[0];

    [Fact]
    public void A_change_that_is_overtaken_is_applied_again() => Run(async () =>
    {
        var requests = 0;
        var slow = Journal.Connect(() => ++requests == 2 ? SkipAsync(First, 1) : Task.CompletedTask).Journal.Topology!.Clusters[0];

        await SkipAsync(slow, 2);

        (await ReadAsync(First)).Skipped.ShouldBe([1, 2]);

        static Task SkipAsync(JournalClusterClient cluster, long offset) =>
            ChangeAsync(cluster, stored => stored with { Skipped = [.. stored.Skipped, offset] });
    });

    [Fact]
    public void A_new_cluster_gets_a_copy_without_the_position_and_only_once() => Run(async () =>
    {
        await ChangeAsync(First, stored => stored with
        {
            Subscription = stored.Subscription with { Positions = ProjectionSlot.At(99) }, StopReason = StopReason.ByOperator,
            ResumeRequestId = 5, OffsetsRaftClusterId = 6,
            HasQuery = true, Version = 2, HandlesErasuresSince = long.MaxValue,
        });

        await new JournalGrowth(Journal.Connect().Journal).AddAsync("second", "second", clusterToDrain: null, default);

        var parts = (await Journal.Connect().Journal.RequireAllAsync(default)).Clusters;
        var copy = await ReadAsync(parts[1]);
        (copy.StopReason, copy.ResumeRequestId, copy.OffsetsRaftClusterId, copy.HasQuery, copy.Version)
            .ShouldBe((StopReason.ByOperator, 5, 6, true, 2));
        copy.HandlesErasuresSince.ShouldBeInRange(1, copy.ReadAt);
        copy.Subscription.Positions.ShouldBe(ProjectionSlot.At(0));
        await ChangeAsync(parts[1], stored => stored with { ResumeRequestId = 7 });
        await ProjectionRegistration.CopyAllAsync(parts[0], parts[1], default);
        (await ReadAsync(parts[1])).ResumeRequestId.ShouldBe(7);
    });

    private static Task<ProjectionRegistration> ReadAsync(JournalClusterClient cluster) =>
        ProjectionRegistration.ReadAsync(cluster, "p", default);

    private static Task ChangeAsync(JournalClusterClient cluster, Func<ProjectionRegistration, ProjectionRegistration> change) =>
        ProjectionRegistration.ChangeAsync(cluster, "p", change, default);
}
