using System.Runtime.CompilerServices;
using ActorQuorum.Processors;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Hosting;
using ActorQuorum.TestKit.Searches;
using Akka.Actor;
using Akka.Pattern;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static ActorQuorum.Api.Tests.Partitions.SearchTests;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>The kit itself neither hides an exception nor runs code that production would not run.</summary>
public sealed class FalseResultTests
{
    private static readonly SearchOptions s_tolerant = Quick with { Tolerates = error => error is FormatException };

    [Fact]
    public void The_finalizer_of_a_PeriodicTimer_does_not_resume_a_killed_program()
    {
        var cluster = new SimulatedCluster(nodes: 1, seed: 1);
        var hasResumed = new StrongBox<bool>();
        var program = cluster.StartProgram("app", program => Task.Run(async () =>
        {
            using var timer = new PeriodicTimer(TimeSpan.FromSeconds(5), program.Time);
            await timer.WaitForNextTickAsync();
            hasResumed.Value = true;
        }));
        cluster.RunFor(TimeSpan.FromSeconds(1));
        cluster.Crash(program);
        cluster.RunFor(TimeSpan.FromSeconds(10));

        GC.Collect();
        GC.WaitForPendingFinalizers();

        cluster.RunFor(TimeSpan.FromSeconds(1));
        hasResumed.Value.ShouldBeFalse();
    }

    /// <summary>Akka.Persistence guards each call with such a timer, which fires if a seed takes long on a busy machine.</summary>
    [Fact]
    public void The_real_timer_of_a_killed_programs_circuit_breaker_does_not_fail_the_search() => FaultSearch.Run((cluster, faults) =>
    {
        Task call = null!;
        var app = cluster.StartProgram("app", program =>
        {
            var breaker = new CircuitBreaker(
                program.CreateActorSystem().Scheduler, maxFailures: 5, TimeSpan.FromMilliseconds(50), TimeSpan.FromHours(1));
            call = breaker.WithCircuitBreaker(_ => new TaskCompletionSource().Task);
        });
        cluster.RunUntil(() => app.IsCompleted, "the call has begun");
        cluster.Crash(app);

        Should.Throw<AggregateException>(() => call.Wait());
        faults.Run();
    }, Quick);

    [Fact]
    public void A_program_that_disposes_its_PeriodicTimer_ends_the_wait() => new SimulatedCluster(nodes: 1, seed: 1).Run(async program =>
    {
        var timer = new PeriodicTimer(TimeSpan.FromSeconds(5), program.Time);
        var waiting = timer.WaitForNextTickAsync();
        timer.Dispose();
        return await waiting;
    }).ShouldBeFalse();

    [Theory]
    [InlineData(Directive.Resume, true, false)]
    [InlineData(Directive.Restart, false, false)]
    [InlineData(Directive.Stop, false, true)]
    public void An_actors_exception_fails_the_search_whatever_its_supervisor_does(Directive directive, bool logs, bool isAsync)
    {
        var test = Alone(async program =>
            program.CreateActorSystem().ActorOf(Props.Create(() => new Parent(directive, logs))).Tell(isAsync));

        Fail(test).InnerException.ShouldBeOfType<FormatException>();
        FaultSearch.Run(test, s_tolerant);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_failed_loop_fails_the_search_although_the_test_keeps_the_cluster(bool isAwaited)
    {
        List<SimulatedCluster> kept = [];
        Action<SimulatedCluster, SeededFaults> test = (cluster, faults) =>
        {
            kept.Add(cluster);
            var loop = new StrongBox<Task>();
            cluster.StartProgram("app", async program =>
            {
                loop.Value = Task.Run(() => throw new FormatException());
                if (isAwaited) await Assert.ThrowsAsync<FormatException>(() => loop.Value);
            });
            faults.Run();
        };

        if (!isAwaited) Fail(test).Message.ShouldContain("nothing awaited its task: FormatException");
        FaultSearch.Run(test, isAwaited ? Quick : s_tolerant);
    }

    [Fact]
    public void A_failed_task_that_only_the_test_keeps_fails_the_search()
    {
        List<Task> workers = [];

        Fail(Alone(async _ => workers.Add(Task.FromResult(0).ContinueWith(_ => throw new FormatException(), TaskScheduler.Default))))
            .Message.ShouldContain("nothing awaited its task: FormatException");
    }

    [Fact]
    public void An_error_that_a_loop_catches_and_logs_is_a_warning()
    {
        var test = Alone(async program =>
        {
            await program.StartHostAsync(_ => { });
            var error = Record.Exception(void () => throw new FormatException());
            program.Services.GetRequiredService<ILogger<FalseResultTests>>().Log(LogLevel.Error, default, "", error, (text, _) => text);
        });

        $"{Summarize(test, Quick)}".ShouldMatch("logged the error FormatException at .*FalseResultTests.cs:line");
        $"{Summarize(test, s_tolerant)}".ShouldNotContain("logged");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_processors_exception_fails_the_search_unless_it_is_a_rejection(bool isRejection)
    {
        Func<ulong, SimulatedCluster> start = seed => new(nodes: 3, seed, build: quorum =>
            quorum.AddProcessor("parse", (_, _) => isRejection ? throw new ProcessorException("sold out") : throw new FormatException()));
        var test = Alone(program => Assert.ThrowsAsync<QuorumException>(() => program.Store.EnqueueAsync("parse")));

        if (!isRejection)
            Fail(test, Quick with { Start = start }).Message.ShouldMatch("processor 'parse' .* at .*FalseResultTests.cs:line");
        FaultSearch.Run(test, (isRejection ? Quick : s_tolerant) with { Start = start });
    }

    [Fact]
    public void The_TestActor_is_the_sender_only_of_what_the_test_sends()
    {
        using var kit = new Kit();
        var cluster = new SimulatedCluster(nodes: 1, seed: 1);
        var probe = kit.CreateTestProbe();
        cluster.StartProgram("app", async _ => probe.Tell("from the program"));
        cluster.RunFor(TimeSpan.FromSeconds(1));
        cluster.Run(async program =>
        {
            await program.Store.GetAsync("key");
            probe.Tell("from the test");
        });

        probe.ExpectMsg("from the program");
        probe.LastSender.ShouldNotBe(kit.TestActor);
        probe.ExpectMsg("from the test");
        probe.LastSender.ShouldBe(kit.TestActor);
    }

    public sealed class Parent : ReceiveActor
    {
        private readonly SupervisorStrategy _strategy;

        public Parent(Directive directive, bool logs)
        {
            _strategy = new OneForOneStrategy(-1, -1, _ => directive, loggingEnabled: logs);
            ReceiveAny(Context.ActorOf(Props.Create<Child>()).Forward);
        }

        protected override SupervisorStrategy SupervisorStrategy() => _strategy;
    }

    public sealed class Child : ReceiveActor
    {
        public Child()
        {
            Receive<bool>(isAsync => !isAsync, (Action<bool>)(_ => throw new FormatException()));
            ReceiveAsync<bool>(async _ =>
            {
                await Task.Yield();
                throw new FormatException();
            });
        }
    }

    private sealed class Kit() : global::Akka.TestKit.Xunit2.TestKit("akka.test.single-expect-default = 60s");
}
