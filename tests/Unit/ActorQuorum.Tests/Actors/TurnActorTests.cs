using ActorQuorum.Actors.Shared;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Tests.Actors;

public sealed class TurnActorTests
{
    private const int Limit = 8;
    private readonly ActorFixture _fixture = new();
    private readonly List<int> _messages = [];
    private readonly List<int> _turns = [];

    [Fact]
    public void A_turn_takes_the_waiting_messages_up_to_its_limit()
    {
        var actor = Start("actor", _messages, _turns);
        for (var i = 0; i < 20; i++) actor.Tell(i);
        _fixture.Advance(TimeSpan.Zero);
        _messages.ShouldBe(Enumerable.Range(0, 20));
        _turns.ShouldBe([8, 8, 4]);
    }

    [Fact]
    public void A_single_message_is_a_turn()
    {
        var actor = Start("actor", _messages, _turns);
        for (var i = 0; i < 3; i++) _fixture.Tell(actor, i);
        _turns.ShouldBe([1, 1, 1]);
    }

    [Fact]
    public void An_exception_stops_all_actors_of_the_node()
    {
        var (failing, healthy) = (Start("failing", [], []), Start("healthy", _messages, _turns));
        Should.Throw<InvalidOperationException>(() => _fixture.Tell(failing, "unknown")).Message.ShouldBe("TestActor cannot handle String");
        healthy.Tell(1);
        failing.Tell(1);
        Should.Throw<InvalidOperationException>(() => _fixture.Advance(TimeSpan.FromSeconds(1)));
        _messages.ShouldBeEmpty();
    }

    [Fact]
    public void A_message_from_a_peer_that_the_actor_does_not_know_is_ignored()
    {
        var actor = Start("actor", _messages, _turns);
        _fixture.Tell(actor, IgnoredMessage.Instance);
        _fixture.Tell(actor, new FromPeer(new(2), new ProcessorsRequest(1)));
        _messages.ShouldBeEmpty();
        _turns.ShouldBe([0, 0], "the turn still ends");
    }

    [Fact]
    public void An_actor_that_cannot_be_created_stops_the_node()
    {
        _fixture.Context.Start("broken", () => throw new InvalidOperationException("no thread can be started"));
        Should.Throw<InvalidOperationException>(() => _fixture.Advance(TimeSpan.Zero)).Message.ShouldBe("no thread can be started");
    }

    private IActorRef Start(string name, List<int> messages, List<int> turns) =>
        _fixture.Context.Start(name, () => new TestActor(_fixture.Context, messages, turns));

    private sealed class TestActor(ActorHost environment, List<int> messages, List<int> turns) : TurnActor(environment, Limit)
    {
        private int _count;

        protected override void Handle(object message)
        {
            if (message is not int number)
            {
                Unhandled(message);
                return;
            }

            messages.Add(number);
            _count++;
        }

        protected override void EndTurn()
        {
            turns.Add(_count);
            _count = 0;
        }
    }
}
