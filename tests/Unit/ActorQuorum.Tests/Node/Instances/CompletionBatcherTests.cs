using ActorQuorum.Node.Instances;
using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Tests.Node.Instances;

/// <summary>Client requests must not fill the thread pool, because heartbeats would wait behind them.</summary>
public sealed class CompletionBatcherTests
{
    private readonly ManualTime _time = new();
    private readonly Queue<IThreadPoolWorkItem> _pool = [];
    private int _delivered;

    [Fact]
    public void A_large_backlog_uses_no_more_threads_than_allowed()
    {
        AddAnswers(1000, maxThreads: 3, cost: TimeSpan.Zero);

        _pool.Count.ShouldBe(3);
    }

    [Fact]
    public void A_slow_batch_returns_its_thread_and_continues_later()
    {
        AddAnswers(10, maxThreads: 1, cost: CompletionBatcher.TimeSlice / 2);

        _pool.Dequeue().Execute();
        _delivered.ShouldBe(2);

        while (_pool.TryDequeue(out var work)) work.Execute();
        _delivered.ShouldBe(10);
    }

    [Fact]
    public void Delivery_begins_when_the_actors_have_given_all_their_answers()
    {
        EventLoop.Lend();
        AddAnswers(10, maxThreads: 1, cost: TimeSpan.Zero);
        var early = _pool.Count;
        EventLoop.EndLending();

        (early, _pool.Count).ShouldBe((0, 1));
    }

    private void AddAnswers(int count, int maxThreads, TimeSpan cost)
    {
        var batches = new CompletionBatcher(maxThreads, _time, _pool.Enqueue);
        for (var i = 0; i < count; i++)
        {
            var request = LocalRequestPools.Create().Rent();
            request.Open(new() { Batches = batches }).AsTask().ContinueWith(
                _ =>
                {
                    _delivered++;
                    _time.Advance(cost);
                },
                default, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            request.Respond(new(0, null, 1, default));
        }
    }
}
