using ActorQuorum.Platform;

namespace ActorQuorum.Tests.Platform;

public sealed class ClientTimeoutTests
{
    private static readonly TimeSpan s_limit = TimeSpan.FromSeconds(10);

    private readonly ManualTime _time = new();

    [Fact]
    public void A_pause_of_the_server_does_not_count_against_the_client()
    {
        using var patience = new ClientTimeout(_time, s_limit);

        _time.Advance(3 * s_limit);
        patience.HasExpired.ShouldBeFalse();

        _time.Advance(TimeSpan.FromSeconds(1));
        patience.HasExpired.ShouldBeTrue();
    }

    [Fact]
    public void A_server_that_is_always_late_still_gives_a_client_up()
    {
        using var patience = new ClientTimeout(_time, s_limit);

        for (var i = 0; i < 4; i++) _time.Advance(3 * s_limit);

        patience.HasExpired.ShouldBeTrue();
    }

    [Fact]
    public void A_client_that_has_read_keeps_its_memory_until_the_server_notices()
    {
        var budget = new MemoryBudget(1000);
        budget.TryReserve(900).ShouldBeTrue();
        using var memory = new MemoryReservation(budget, 900);
        using var wait = budget.StalledClients.Begin(memory, _time, done: Task.CompletedTask);

        _time.Advance(StalledClientTracker.Grace);

        budget.TryReserve(900).ShouldBeFalse();
    }
}
