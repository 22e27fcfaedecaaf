using Akka.Actor;

namespace ActorQuorum.TestKit.Tests.Actors;

public sealed class ActorSimulationTests
{
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private readonly ActorSimulation _simulation = new(seed: 7);

    /// <summary>
    /// The hard-coded hash comes from an earlier test run, so this test compares two processes. String hash codes differ between
    /// processes and affect the order of Akka's child actors, but they must not affect the trace.
    /// </summary>
    [Fact]
    public void A_seed_gives_the_same_trace_in_every_process()
    {
        ComputeTraceHash(42).ShouldBe(ComputeTraceHash(42));
        ComputeTraceHash(43).ShouldNotBe(ComputeTraceHash(42));
        ComputeTraceHash(42).ShouldBe(7302666815510940150UL);
    }

    [Fact]
    public void An_invariant_is_checked_after_each_step()
    {
        var total = 0;
        _simulation.Always(() => total < 3);
        _simulation.Start("one", system =>
        {
            var actor = system.ActorOf(Scripted.That(actor => actor.On<int>(amount => total += amount)));
            system.Scheduler.ScheduleTellRepeatedly(s_second, s_second, actor, 1, ActorRefs.NoSender);
        });
        var failure = Should.Throw<SimulationFailedException>(() => _simulation.RunFor(10 * s_second));
        failure.Seed.ShouldBe(7);
        failure.Message.ShouldStartWith("seed 7, after 3 s: invariant violated: () => total < 3");
    }

    [Fact]
    public void A_timeout_reports_the_condition_that_was_not_met()
    {
        var isDone = false;
        GetError(() => _simulation.RunUntil(() => isDone, s_second)).ShouldContain("did not happen within 1 s: () => isDone");
        isDone = true;
        _simulation.RunUntil(() => isDone, s_second);
    }

    [Fact]
    public void Any_exception_from_a_test_is_reported_with_the_seed()
    {
        var failure = Should.Throw<SimulationFailedException>(() =>
            ActorSimulation.TrySeeds(9, simulation => simulation.Seed.ShouldBeLessThan(5)));
        failure.Seed.ShouldBe(5);
        failure.Message.ShouldContain("ActorSimulation.Replay(5, test)");
        failure.InnerException.ShouldBeOfType<ShouldAssertException>();
    }

    [Fact]
    public void A_message_from_another_thread_is_an_error()
    {
        IActorRef idle = ActorRefs.Nobody;
        _simulation.Start("two", system => idle = system.ActorOf(Scripted.Records([]), "idle"));
        _simulation.RunFor(s_second);
        GetActorError(actor => actor.On<string>(_ =>
        {
            var thread = new Thread(() => idle.Tell("from outside"));
            thread.Start();
            thread.Join();
        })).ShouldContain("akka://two/user/idle was called from another thread");
    }

    [Fact]
    public void An_async_handler_that_awaits_a_real_delay_is_reported() =>
        GetActorError(actor => actor.OnAsync<string>(_ => Task.Delay(Timeout.Infinite)))
            .ShouldContain("akka://one/user/actor waits for a task in an async handler");

    [Fact]
    public void A_failed_scheduled_action_is_an_error() => GetActorError(actor => actor.On<string>(_ =>
        actor.Cell.System.Scheduler.Advanced.ScheduleOnce(s_second, () => throw new InvalidOperationException("on purpose"))))
        .ShouldContain("in one failed: on purpose");

    [Fact]
    public void An_endless_message_loop_is_an_error() =>
        GetActorError(actor => actor.On<string>(actor.Me.Tell)).ShouldContain("steps at 0 s");

    [Fact]
    public void A_message_that_cannot_be_serialized_is_an_error()
    {
        _simulation.Start("two", system => system.ActorOf(Scripted.That(actor => actor.On<object>(_ => { })), "any"));
        GetActorError(actor => actor.On<string>(_ => _simulation.Find("two", "/user/any").Tell(new Untransportable())))
            .ShouldContain("cannot be serialized (akka://one/user/actor → akka://two/user/any: Untransportable)");
    }

    [Fact]
    public void An_unserializable_message_is_delivered_when_serialization_is_off()
    {
        var seen = new List<object>();
        _simulation.SerializeMessages = false;
        _simulation.Start("two", system => system.ActorOf(Scripted.Records(seen), "any"));
        _simulation.Start("one", system => system.ActorOf(Scripted.That(_ =>
            _simulation.Find("two", "/user/any").Tell(new Untransportable()))));
        _simulation.RunFor(s_second);
        seen.ShouldHaveSingleItem().ShouldBeOfType<Untransportable>();
    }

    [Fact]
    public void Watching_an_actor_of_another_system_is_an_error()
    {
        _simulation.Start("two", _ => { });
        GetActorError(actor => actor.On<string>(_ => actor.Cell.Watch(_simulation.Find("two", "/user/any"))))
            .ShouldContain("death watch works only within a system");
    }

    [Fact]
    public void A_message_to_an_unknown_system_is_an_error() =>
        GetActorError(actor => actor.On<string>(_ => _simulation.Find("nowhere", "/user/any").Tell("hello")))
            .ShouldContain("no system named nowhere");

    [Fact]
    public void Duplicate_system_names_and_invalid_paths_are_rejected()
    {
        _simulation.Start("one", _ => { });
        Should.Throw<ArgumentException>(() => _simulation.Start("one", _ => { })).Message.ShouldContain("already started");
        Should.Throw<ArgumentException>(() => _simulation.Find("one", "counter")).Message.ShouldContain("such as /user/counter");
    }

    private static string GetError(Action run) => Should.Throw<SimulationFailedException>(run).Message;

    private string GetActorError(Action<Scripted> behavior)
    {
        _simulation.Start("one", system => system.ActorOf(Scripted.That(behavior), "actor").Tell("go"));
        return GetError(() => _simulation.RunUntil(() => false));
    }

    /// <summary>
    /// Runs two systems that exchange messages through child actors, and returns the trace hash. The parent actors eventually
    /// throw, which makes Akka stop all their children.
    /// </summary>
    private static ulong ComputeTraceHash(long seed)
    {
        var simulation = new ActorSimulation(seed) { LostPerThousand = 100 };
        void Start(string name, string other) => simulation.Start(name, system => system.ActorOf(Scripted.That(actor =>
        {
            for (var i = 0; i < 5; i++)
                actor.Cell.ActorOf(Scripted.That(child => child.On<string>(text =>
                    simulation.Find(other, "/user/parent").Tell(text + name))), "child" + i);
            actor.On<string>(text =>
            {
                if (text.Length > 12) throw new InvalidOperationException("all children stop");
                foreach (var child in actor.Cell.GetChildren()) child.Tell(text);
            });
        }), "parent"));
        Start("left", "right");
        Start("right", "left");
        simulation.Find("left", "/user/parent").Tell("go");
        simulation.RunFor(s_second / 50);
        return simulation.TraceHash;
    }

    private sealed class Untransportable
    {
        public string Name => throw new NotSupportedException("not outside of its system");
    }
}
