using ActorQuorum.Requests;

namespace ActorQuorum.Tests.Actors;

public sealed class SharedOutcomeTests
{
    [Fact]
    public void A_request_that_is_twice_in_one_entry_gets_its_first_result()
    {
        var waiters = new IndexWaiters();
        CommandResult first = new(0, null, 2, default);
        waiters.AddOutcomes(index: 5, term: 1, [7, 7]);

        waiters.EndCommands(new(5, 1, default, default), result: null, [first, null]);

        waiters.TakeEnded(5).ShouldBe([new(7, WaitEnd.Applied, 5, first)]);
    }
}
