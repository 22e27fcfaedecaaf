using ActorQuorum.Node.Instances;

namespace ActorQuorum.Tests.Node.Instances;

public sealed class InboxDelayTests
{
    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 4)]
    public async Task The_inbox_waits_only_for_a_busy_pool_and_only_up_to_the_limit(bool isBusy, int expectedChecks)
    {
        var (time, sent, checks) = (new ManualTime(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), 0);
        new InboxDelay(sent.SetResult, time, IsPoolBusy).Begin();
        await sent.Task.InTime();
        checks.ShouldBe(expectedChecks);

        bool IsPoolBusy()
        {
            checks++;
            time.Advance(InboxDelay.Limit / 4);
            return isBusy;
        }
    }
}
