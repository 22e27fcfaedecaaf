using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Tests.Platform;

public sealed class WakeSignalTests
{
    [Fact]
    public async Task Two_threads_take_turns_although_the_collector_moves_objects()
    {
        WakeSignal[] signals = [new(), new()];
        List<int> turns = [];
        var players = Enumerable.Range(0, 2).Select(self => Task.Factory.StartNew(
            () => Play(self), default, TaskCreationOptions.LongRunning, TaskScheduler.Default)).ToList();

        signals[0].Set();
        await Task.WhenAll(players).InTime();

        turns.ShouldBe(Enumerable.Range(0, 200).Select(turn => turn % 2));

        void Play(int self)
        {
            for (var i = 0; i < 100; i++)
            {
                signals[self].Wait();
                turns.Add(self);
                if (i == 50) GC.Collect(0);
                signals[1 - self].Set();
            }
        }
    }
}
