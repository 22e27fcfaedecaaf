using ActorQuorum.Node.Instances;
using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Tests.Node.Instances;

public sealed class RequestBatchingDelayTests
{
    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 4)]
    public async Task The_inbox_waits_only_for_a_busy_pool_and_only_up_to_the_limit(bool isBusy, int expectedChecks)
    {
        var (time, sent, checks) = (new ManualTime(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), 0);
        new RequestBatchingDelay(sent.SetResult, time, IsPoolBusy).Begin();
        await sent.Task.InTime();
        checks.ShouldBe(expectedChecks);

        bool IsPoolBusy()
        {
            checks++;
            time.Advance(RequestBatchingDelay.Limit / 4);
            return isBusy;
        }
    }

    [Fact]
    public void The_calls_of_a_batch_leave_at_its_end_on_its_own_thread()
    {
        List<int> senders = [];
        var delay = new RequestBatchingDelay(() => senders.Add(Environment.CurrentManagedThreadId), new ManualTime(), () => true);
        using (ThreadBatch.Begin())
        {
            using (ThreadBatch.Begin()) delay.Begin();
            senders.ShouldBeEmpty();
        }

        senders.ShouldBe([Environment.CurrentManagedThreadId]);
    }
}
