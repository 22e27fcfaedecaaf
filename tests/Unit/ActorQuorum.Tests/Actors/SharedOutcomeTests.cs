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

        waiters.CompleteCommands(new(5, 1, default, default), result: null, [first, null]);

        waiters.TakeCompleted(5).ShouldBe([new(7, WaitOutcome.Applied, 5, first)]);
    }
}
