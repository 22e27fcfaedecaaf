using Akka.Actor;

namespace ActorQuorum.TestKit.Tests.Actors;

public sealed class VirtualTimeTests
{
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private readonly ActorSimulation _simulation = new(seed: 1);
    private readonly List<object> _seen = [];

    [Fact]
    public void Periodic_timers_run_for_an_hour()
    {
        _simulation.Start("one", system => system.ActorOf(Props.Create(() => new Ticking(_seen))));
        _simulation.RunFor(TimeSpan.FromHours(1));
        _seen.Count.ShouldBe(3600);
    }

    [Fact]
    public void The_scheduler_and_its_clock_are_virtual()
    {
        var now = DateTimeOffset.MinValue;
        _simulation.Start("one", system =>
        {
            var started = system.Scheduler.Now;
            var actor = system.ActorOf(Scripted.That(actor => actor.On<string>(_ => _seen.Add(actor.Cell.System.Scheduler.Now - started))));
            system.Scheduler.ScheduleTellOnce(TimeSpan.FromDays(1), actor, "ring", ActorRefs.NoSender);
            now = started;
        });
        _simulation.RunFor(TimeSpan.FromDays(2));
        _seen.ShouldBe([TimeSpan.FromDays(1)]);
        _simulation.Time.GetUtcNow().ShouldBe(now + TimeSpan.FromDays(2));
    }

    [Fact]
    public void A_receive_timeout_fires_when_no_messages_arrive()
    {
        _simulation.Start("one", system => system.ActorOf(Scripted.That(actor =>
        {
            actor.Cell.SetReceiveTimeout(s_second);
            actor.On<ReceiveTimeout>(_ =>
            {
                _seen.Add(_simulation.Now);
                actor.Cell.SetReceiveTimeout(null);
            });
        })));
        _simulation.RunFor(TimeSpan.FromMinutes(1));
        _seen.ShouldBe([s_second]);
    }

    [Fact]
    public void Become_and_stash_work()
    {
        _simulation.Start("one", system =>
        {
            var actor = system.ActorOf(Props.Create(() => new Stashing(_seen)));
            foreach (var message in new[] { "first", "second", "open", "third" }) actor.Tell(message);
        });
        _simulation.RunFor(s_second);
        _seen.ShouldBe(["first", "second", "third"]);
    }

    [Fact]
    public void A_failed_actor_is_restarted_and_its_error_is_in_the_trace()
    {
        using var trace = new StringWriter();
        _simulation.Trace = trace;
        var actor = _simulation.Start("one", system => system.ActorOf(Scripted.That(actor =>
        {
            var count = 0;
            actor.On<int>(_ => actor.From.Tell(++count));
            actor.On<string>(text => throw new InvalidOperationException(text));
        }), "counter")).Find("/user/counter");
        _simulation.Ask<int>(actor, 1);
        _simulation.Ask<int>(actor, 1).ShouldBe(2);
        actor.Tell("broken on purpose");
        _simulation.Ask<int>(actor, 1).ShouldBe(1);
        trace.ToString().ShouldContain("broken on purpose");
    }

    [Fact]
    public void Death_watch_reports_a_terminated_child()
    {
        _simulation.Start("one", system => system.ActorOf(Scripted.That(actor =>
        {
            var child = actor.Cell.Watch(actor.Cell.ActorOf(Scripted.Records(_seen), "child"));
            actor.On<Terminated>(end => _seen.Add(end.ActorRef.Path.Name));
            child.Tell(PoisonPill.Instance);
        })));
        _simulation.RunFor(s_second);
        _seen.ShouldBe(["child"]);
    }

    [Fact]
    public void An_async_handler_can_await_a_virtual_delay_a_task_and_an_Ask()
    {
        var completion = new TaskCompletionSource<string>();
        _simulation.Start("other", system => system.ActorOf(Scripted.That(actor =>
            actor.On<string>(text => actor.From.Tell(text + "!"))), "echo"));
        _simulation.Start("one", system =>
        {
            system.ActorOf(Scripted.That(actor => actor.OnAsync<string>(async text =>
            {
                await Task.Delay(s_second, _simulation.Time);
                _seen.Add(_simulation.Now);
                _seen.Add(await completion.Task);
                _seen.Add(await _simulation.Find("other", "/user/echo").Ask<string>(text));
                _seen.Add(actor.Me.Path.Name);
            })), "waiting").Tell("hello");
            var completing = system.ActorOf(Scripted.That(actor => actor.On<string>(completion.SetResult)));
            system.Scheduler.ScheduleTellOnce(2 * s_second, completing, "completed", ActorRefs.NoSender);
        });
        _simulation.RunUntil(() => _seen.Count == 4);
        _seen.ShouldBe([s_second, "completed", "hello!", "waiting"]);
    }

    [Fact]
    public void PipeTo_works_if_an_actor_completes_the_task()
    {
        var completion = new TaskCompletionSource<string>();
        _simulation.Start("one", system =>
        {
            completion.Task.PipeTo(system.ActorOf(Scripted.Records(_seen)));
            system.ActorOf(Scripted.That(actor => actor.On<string>(completion.SetResult))).Tell("piped");
        });
        _simulation.RunFor(s_second);
        _seen.ShouldBe(["piped"]);
    }

    [Fact]
    public void A_system_can_terminate_itself()
    {
        _simulation.Start("one", system =>
        {
            system.ActorOf(Scripted.That(actor => actor.On<string>(_ => actor.Cell.System.Terminate()))).Tell("end");
            system.ActorOf(Props.Create(() => new Ticking(_seen)));
        });
        _simulation.RunFor(TimeSpan.FromMinutes(1));
        _seen.ShouldBeEmpty();
    }

    private sealed class Ticking : ReceiveActor, IWithTimers
    {
        public Ticking(ICollection<object> seen) => Receive<string>(seen.Add);

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart() => Timers.StartPeriodicTimer("tick", "tick", s_second);
    }

    private sealed class Stashing : ReceiveActor, IWithUnboundedStash
    {
        public Stashing(ICollection<object> seen)
        {
            Receive<string>(text => text == "open", _ =>
            {
                Become(() => Receive<string>(seen.Add));
                Stash.UnstashAll();
            });
            Receive<string>(_ => Stash.Stash());
        }

        public IStash Stash { get; set; } = null!;
    }
}
