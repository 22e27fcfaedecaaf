using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;
using Akka.Actor;
using static ActorQuorum.Api.Tests.Partitions.SearchTests;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>Timers that an application starts without a TimeProvider fire in virtual time.</summary>
public sealed class RealTimerTests
{
    private static readonly TimeSpan s_minute = TimeSpan.FromMinutes(1);

    private static readonly Dictionary<string, Func<ProgramContext, Task>> s_oneMinuteWaits = new()
    {
        ["a delay"] = _ => Task.Delay(s_minute),
        ["the system's TimeProvider"] = _ => Task.Delay(s_minute, TimeProvider.System),
        ["WaitAsync"] = _ => new TaskCompletionSource().Task.WaitAsync(s_minute),
        ["a semaphore"] = _ => new SemaphoreSlim(0).WaitAsync(s_minute),
        ["Ask"] = program => program.CreateActorSystem().DeadLetters.Ask<int>(1, s_minute),
        ["a timeout that is changed twice"] = async _ =>
        {
            using var timeout = new CancellationTokenSource(s_minute / 4);
            timeout.CancelAfter(s_minute / 2);
            await Task.Delay(s_minute / 3);
            timeout.CancelAfter(s_minute * 2 / 3);
            await Task.Delay(Timeout.Infinite, timeout.Token);
        },
        ["a timeout that is switched off"] = async _ =>
        {
            using var timeout = new CancellationTokenSource(s_minute * 3 / 4);
            await Task.Delay(s_minute / 2);
            timeout.CancelAfter(Timeout.Infinite);
            await Task.Delay(s_minute / 2, timeout.Token);
        },
        ["a periodic timer"] = async _ =>
        {
            using var timer = new PeriodicTimer(s_minute / 3);
            for (var tick = 0; tick < 3; tick++) await timer.WaitForNextTickAsync();
        },
        ["a timer that is due at once"] = async _ =>
        {
            var (ticks, done) = (0, new TaskCompletionSource());
            using var timer = new Timer(_ => _ = ++ticks == 3 && done.TrySetResult(), null, TimeSpan.Zero, s_minute / 2);
            await done.Task;
        },
    };

    public static TheoryData<string> Waits => [.. s_oneMinuteWaits.Keys];

    [Theory]
    [MemberData(nameof(Waits))]
    public void A_wait_takes_its_time_on_the_virtual_clock(string wait) => FaultSearch.Run(Alone(async program =>
    {
        var start = program.Time.GetTimestamp();
        await s_oneMinuteWaits[wait](program).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        program.Time.GetElapsedTime(start).TotalSeconds.ShouldBe(60, tolerance: 0.1);
    }), Quick with { Start = seed => new(nodes: 1, seed) });

    [Fact]
    public void A_timer_that_is_due_before_its_step_ends_gives_the_same_run()
    {
        Run(stepMilliseconds: 100).ShouldBe(Run(stepMilliseconds: 0));

        static (ulong, TimeSpan) Run(int stepMilliseconds)
        {
            var cluster = new SimulatedCluster(nodes: 1, seed: 1);
            cluster.RunUntilLeader();
            cluster.Run(async program =>
            {
                var delay = Task.Delay(20);
                Thread.Sleep(stepMilliseconds);
                delay.IsCompleted.ShouldBeFalse();
                await delay;
                await program.Store.PutAsync("key", "value");
            });
            return (cluster.TraceHash, cluster.Now);
        }
    }

    [Fact]
    public void A_killed_program_does_not_continue_when_its_periodic_timer_is_collected()
    {
        var cluster = new SimulatedCluster(nodes: 1, seed: 1);
        var hasContinued = false;
        var program = cluster.StartProgram("app", async _ =>
        {
            await new PeriodicTimer(s_minute).WaitForNextTickAsync().ConfigureAwait(false);
            hasContinued = true;
        });
        cluster.RunFor(s_minute / 2);

        cluster.Crash(program);
        cluster.RunFor(s_minute);
        GC.Collect();
        GC.WaitForPendingFinalizers();
        cluster.RunFor(s_minute);

        hasContinued.ShouldBeFalse();
    }
}
