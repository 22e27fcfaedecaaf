using ActorQuorum.Platform;

namespace ActorQuorum.Server.Tests.Grpc;

public sealed class MemoryBudgetTests
{
    [Fact]
    public void A_quarter_of_the_budget_is_kept_for_small_reservations()
    {
        var budget = new MemoryBudget(limitBytes: 400_000);
        budget.TryReserve(200_000).ShouldBeTrue();
        budget.TryReserve(100_001).ShouldBeFalse();
        budget.TryReserve(100_000).ShouldBeTrue();
        for (var i = 0; i < 10; i++) budget.TryReserve(10_000).ShouldBeTrue();
        budget.TryReserve(1).ShouldBeFalse();
        budget.ReservedBytes.ShouldBe(400_000);
    }

    [Fact]
    public async Task A_failed_large_reservation_does_not_make_small_ones_fail()
    {
        var budget = new MemoryBudget(limitBytes: 400_000);
        using var cancellation = new CancellationTokenSource();
        var attempts = Task.Run(() =>
        {
            while (!cancellation.IsCancellationRequested) budget.TryReserve(500_000).ShouldBeFalse();
        });
        for (var i = 0; i < 1_000_000; i++)
        {
            budget.TryReserve(1).ShouldBeTrue();
            budget.Return(1);
        }

        await cancellation.CancelAsync();
        await attempts.InTime();
    }

    [Fact]
    public void A_child_budget_has_its_own_limit_and_counts_toward_its_parent()
    {
        var parent = new MemoryBudget(limitBytes: 1000);
        var child = new MemoryBudget(limitBytes: 500, parent);
        child.TryReserve(501).ShouldBeFalse();
        child.TryReserve(400).ShouldBeTrue();
        parent.TryReserve(550).ShouldBeTrue();
        child.TryReserve(100).ShouldBeFalse();
        (child.ReservedBytes, parent.ReservedBytes).ShouldBe((400, 950));
        child.Return(400);
        (child.ReservedBytes, parent.ReservedBytes).ShouldBe((0, 550));
    }
}
