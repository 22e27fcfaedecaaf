using Akka.Actor;

namespace ActorQuorum.TestKit.Tests.Actors;

public sealed class SystemFaultTests
{
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private readonly ActorSimulation _simulation = new(seed: 1);
    private readonly List<object> _seen = [];

    [Fact]
    public void A_reply_to_the_sender_crosses_the_network()
    {
        StartEcho("two");
        StartAsking("one", "two");
        _simulation.RunFor(TimeSpan.FromMilliseconds(5));
        _seen.ShouldBe(["hello to two"]);
    }

    [Fact]
    public void The_reply_to_a_forwarded_message_goes_to_the_original_sender()
    {
        StartEcho("three");
        _simulation.Start("two", system => system.ActorOf(Scripted.That(actor => actor.On<string>(text =>
            _simulation.Find("three", "/user/echo").Forward(text))), "echo"));
        StartAsking("one", "two");
        _simulation.RunFor(s_second);
        _seen.ShouldBe(["hello to two"]);
        _simulation.Ask<string>(_simulation.Find("two", "/user/echo"), "a test can ask too").ShouldBe("a test can ask too");
    }

    [Fact]
    public void A_partition_stops_messages_between_its_sides_until_it_heals()
    {
        var two = StartEcho("two");
        var one = StartAsking("one", "two", "three");
        StartEcho("three");
        _simulation.Partition(one, two);
        _simulation.RunFor(s_second);
        _seen.ShouldBe(["hello to two"]);
        _simulation.Heal();
        one.Restart();
        _simulation.RunFor(s_second);
        _seen.Order().ShouldBe(["hello to three", "hello to two", "hello to two"]);
    }

    [Fact]
    public void Lost_messages_do_not_arrive()
    {
        StartEcho("two");
        StartAsking("one", "two");
        _simulation.LostPerThousand = 1000;
        _simulation.RunFor(s_second);
        _seen.ShouldBeEmpty();
    }

    [Fact]
    public void Messages_have_a_random_latency_and_keep_their_order()
    {
        _simulation.MaxLatency = s_second;
        _simulation.Start("two", system => system.ActorOf(Scripted.Records(_seen), "all"));
        _simulation.Start("one", system => system.ActorOf(Scripted.That(actor => actor.On<string>(_ =>
        {
            for (var i = 0; i < 100; i++) _simulation.Find("two", "/user/all").Tell(i);
        }))).Tell("go"));
        _simulation.RunFor(s_second / 100);
        _seen.Count.ShouldBeLessThan(100);
        _simulation.RunFor(s_second);
        _seen.ShouldBe(Enumerable.Range(0, 100).Cast<object>());
    }

    [Fact]
    public void A_crash_loses_state_and_timers_but_references_remain_valid()
    {
        var ticks = 0;
        var system = _simulation.Start("one", system =>
        {
            var count = 0;
            var counter = system.ActorOf(Scripted.That(actor => actor.On<string>(_ => actor.From.Tell(++count))), "counter");
            var ticking = system.ActorOf(Scripted.That(actor => actor.On<string>(_ => ticks++)));
            system.Scheduler.ScheduleTellRepeatedly(s_second, s_second, ticking, "tick", counter);
        });
        var counter = system.Find("/user/counter");
        _simulation.Ask<int>(counter, "count");
        _simulation.Ask<int>(counter, "count").ShouldBe(2);

        system.Crash();
        system.IsRunning.ShouldBeFalse();
        _simulation.RunFor(10 * s_second);
        ticks.ShouldBe(0);

        system.Restart();
        _simulation.Ask<int>(counter, "count").ShouldBe(1);
    }

    [Fact]
    public void A_reply_to_a_request_sent_before_a_restart_is_not_delivered()
    {
        _simulation.Start("two", system => system.ActorOf(Scripted.That(actor =>
            actor.On<string>(text => actor.Cell.System.Scheduler.ScheduleTellOnce(s_second, actor.From, text, actor.Me))), "echo"));
        var one = StartAsking("one", "two");
        _simulation.RunFor(s_second / 2);
        one.Restart();
        _simulation.RunFor(10 * s_second);
        _seen.ShouldBe(["hello to two"]);
    }

    [Fact]
    public void A_paused_system_handles_its_messages_later()
    {
        var two = StartEcho("two");
        StartAsking("one", "two");
        two.Pause(10 * s_second);
        _simulation.RunFor(9 * s_second);
        _seen.ShouldBeEmpty();
        _simulation.RunFor(2 * s_second);
        _seen.ShouldBe(["hello to two"]);
    }

    [Fact]
    public void References_inside_messages_and_selections_work_over_the_network()
    {
        var two = _simulation.Start("two", system => system.ActorOf(Scripted.That(actor =>
            actor.On<Subscribe>(message => message.Who.Tell("welcome"))), "topic"));
        var one = _simulation.Start("one", system => system.ActorOf(Scripted.That(actor =>
        {
            actor.On<string>(text =>
            {
                if (text == "go") actor.Cell.ActorSelection("akka://two/user/topic").Tell(new Subscribe(actor.Me));
                else _seen.Add(text);
            });
        }), "subscriber"));
        one.Find("/user/subscriber").Tell("go");
        _simulation.RunFor(s_second);
        _seen.ShouldBe(["welcome"]);

        _simulation.Partition(two);
        one.Find("/user/subscriber").Tell("go");
        _simulation.RunFor(s_second);
        _seen.ShouldBe(["welcome"]);
    }

    [Fact]
    public void A_reference_to_a_third_system_can_be_passed_on()
    {
        _simulation.Start("three", system => system.ActorOf(Scripted.Records(_seen), "all"));
        _simulation.Start("two", system => system.ActorOf(Scripted.That(actor =>
            actor.On<Subscribe>(message => message.Who.Tell("welcome"))), "topic"));
        _simulation.Start("one", system => system.ActorOf(Scripted.That(_ =>
            _simulation.Find("two", "/user/topic").Tell(new Subscribe(_simulation.Find("three", "/user/all"))))));
        _simulation.RunFor(s_second);
        _seen.ShouldBe(["welcome"]);
    }

    private SimulatedSystem StartEcho(string name) =>
        _simulation.Start(name, system => system.ActorOf(Scripted.That(actor =>
            actor.On<string>(text => actor.From.Tell(text))), "echo"));

    private SimulatedSystem StartAsking(string name, params string[] others) =>
        _simulation.Start(name, system => system.ActorOf(Scripted.That(actor =>
        {
            actor.On<string>(_seen.Add);
            foreach (var other in others) _simulation.Find(other, "/user/echo").Tell($"hello to {other}", actor.Me);
        }), "asking"));

    private sealed record Subscribe(IActorRef Who);
}
