using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform.Threads;
using ActorQuorum.TestKit.Processes;
using Akka.Actor;

namespace ActorQuorum.Voting.Tests.Actors;

/// <summary>Runs one actor in a simulated process. Its messages to the other actors are recorded.</summary>
internal sealed class ActorFixture
{
    private readonly Simulation _simulation = new(seed: 1);
    private readonly SimulatedProcess _process;

    public ActorFixture()
    {
        _process = new(_simulation, 1, new(_simulation));
        Context = _process.CreateActorHost(turnLimit: 100, _ => DiskLatency.Fast);
        (Context.Node, Context.Election) = (Record("recorded-node"), Record("recorded-election"));
        (Context.Storage, Context.Clock) = (Record("recorded-storage"), Record("recorded-clock"));
    }

    public static VotingMember Self { get; } = new(new(1), "A", "10.0.0.1", 1, 1);

    public static VotingMember Other { get; } = new(new(2), "B", "10.0.0.2", 2, 2);

    public ActorHost Context { get; }

    public ActorLifetime Lifetime => _process.Lifetime;

    public List<object> SentMessages { get; } = [];

    /// <summary>Sends a message to an actor, and runs the resulting work without advancing the clock.</summary>
    public void Tell(IActorRef actor, object message)
    {
        actor.Tell(message);
        Advance(TimeSpan.Zero);
    }

    public void Advance(TimeSpan time) => _simulation.RunFor(time);

    private IActorRef Record(string name) => Context.Start(name, () => new Recorder(SentMessages));

    private sealed class Recorder(List<object> messages) : UntypedActor
    {
        protected override void OnReceive(object message) => messages.Add(message);
    }
}
