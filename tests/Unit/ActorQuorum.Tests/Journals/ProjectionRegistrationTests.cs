using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Tests.Journals.Fakes;

namespace ActorQuorum.Tests.Journals;

/// <summary>A registration is the record of a projection in each cluster of its journal.</summary>
[Trait("Kind", "gate")]
public sealed class ProjectionRegistrationTests : VirtualTimeTests
{
    private JournalPart First => Journal.Connect().Journal.Current!.Parts[0];

    [Fact]
    public void A_change_that_is_overtaken_is_applied_again() => Run(async () =>
    {
        var requests = 0;
        var slow = Journal.Connect(() => ++requests == 2 ? SkipAsync(First, 1) : Task.CompletedTask).Journal.Current!.Parts[0];

        await SkipAsync(slow, 2);

        (await ReadAsync(First)).Skipped.ShouldBe([1, 2]);

        static Task SkipAsync(JournalPart part, long offset) =>
            ChangeAsync(part, stored => stored with { Skipped = [.. stored.Skipped, offset] });
    });

    [Fact]
    public void A_new_cluster_gets_a_copy_without_the_position_and_only_once() => Run(async () =>
    {
        await ChangeAsync(First, stored => stored with
        {
            Slot = stored.Slot with { Positions = ProjectionSlot.At(99) }, Halt = Halt.ByOperator, Order = 5, OffsetsIn = 6,
            HasQuery = true, Version = 2, HandlesErasuresSince = long.MaxValue,
        });

        await new JournalGrowth(Journal.Connect().Journal).AddAsync("second", "second", clusterToDrain: null, default);

        var parts = (await Journal.Connect().Journal.RequireAllAsync(default)).Parts;
        var copy = await ReadAsync(parts[1]);
        (copy.Halt, copy.Order, copy.OffsetsIn, copy.HasQuery, copy.Version).ShouldBe((Halt.ByOperator, 5, 6, true, 2));
        copy.HandlesErasuresSince.ShouldBeInRange(1, copy.ReadAt);
        copy.Slot.Positions.ShouldBe(ProjectionSlot.At(0));
        await ChangeAsync(parts[1], stored => stored with { Order = 7 });
        await ProjectionRegistration.CopyAllAsync(parts[0], parts[1], default);
        (await ReadAsync(parts[1])).Order.ShouldBe(7);
    });

    private static Task<ProjectionRegistration> ReadAsync(JournalPart part) => ProjectionRegistration.ReadAsync(part, "p", default);

    private static Task ChangeAsync(JournalPart part, Func<ProjectionRegistration, ProjectionRegistration> change) =>
        ProjectionRegistration.ChangeAsync(part, "p", change, default);
}
