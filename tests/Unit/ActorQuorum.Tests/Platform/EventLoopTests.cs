using System.Collections.Concurrent;
using ActorQuorum.Platform.Threads;
using Akka.Dispatch;

namespace ActorQuorum.Tests.Platform;

public sealed class EventLoopTests
{
    private readonly ConcurrentQueue<Exception> _errors = new();
    private readonly ManualTime _time = new();
    private readonly EventLoop _loop;

    public EventLoopTests() => _loop = new EventLoop(_time, _errors.Enqueue);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lent_thread_runs_the_first_pass_only_if_it_has_time(bool hasTime)
    {
        var loop = new EventLoop(TimeProvider.System, _ => { });
        var ranOn = new TaskCompletionSource<Thread>(TaskCreationOptions.RunContinuationsAsynchronously);
        var ranEarly = true;
        var lender = new Thread(() =>
        {
            EventLoop.Lend();
            loop.Execute(new Akka.Dispatch.ActionRunnable(() => ranOn.SetResult(Thread.CurrentThread)));
            ranEarly = ranOn.Task.IsCompleted;
            EventLoop.EndLending(hasTime);
        });
        lender.Start();
        (await ranOn.Task.InTime() == lender).ShouldBe(hasTime);
        ranEarly.ShouldBeFalse();
    }

    [Fact]
    public async Task Work_from_all_threads_runs_in_order()
    {
        var seen = new List<int>();
        for (var round = 0; round < 1000; round++)
        {
            await RunAsync(() =>
            {
                seen.Add(round);
                _loop.Execute(new ActionRunnable(() => seen.Add(-round)));
            });
            await RunAsync(() => { });
        }

        seen.ShouldBe(Enumerable.Range(0, 1000).SelectMany(round => new[] { round, -round }));
    }

    [Fact]
    public async Task An_exception_is_reported_and_the_loop_continues()
    {
        _loop.Execute(new ActionRunnable(() => throw new InvalidOperationException("oops")));
        await RunAsync(() => { });
        _errors.ShouldHaveSingleItem().Message.ShouldBe("oops");
    }

    [Fact]
    public async Task AfterPass_work_runs_once_after_all_ready_work()
    {
        var seen = new List<string>();
        var done = new TaskCompletionSource();
        await RunAsync(() =>
        {
            _loop.AfterPass(() =>
            {
                seen.Add("after");
                done.SetResult();
            });
            _loop.Execute(new ActionRunnable(() => seen.Add("ready")));
        });
        await done.Task.InTime();
        await RunAsync(() => { });
        seen.ShouldBe(["ready", "after"]);
    }

    [Fact]
    public async Task Slow_work_ends_the_pass_so_that_heartbeats_are_sent()
    {
        var seen = new List<string>();
        await RunAsync(() =>
        {
            _loop.AfterPass(() => seen.Add("after"));
            _loop.Execute(new ActionRunnable(() => seen.Add("ready")));
            _time.Advance(TimeSpan.FromMilliseconds(20));
        });
        await RunAsync(() => { });
        seen.ShouldBe(["after", "ready"]);
    }

    private Task RunAsync(Action work)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Execute(new ActionRunnable(() =>
        {
            work();
            done.SetResult();
        }));
        return done.Task.InTime();
    }
}
