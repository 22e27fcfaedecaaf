using System.Runtime.ExceptionServices;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Platform.Threads;
using ActorQuorum.TestKit.Processes;
using Akka.Actor;

namespace ActorQuorum.Tests.Actors;

/// <summary>
/// Runs one of a node's actors on the test's thread, in virtual time. Each call returns when no work is left. The node's other
/// actors only record the messages they receive.
/// </summary>
internal sealed class ActorFixture
{
    private readonly Simulation _simulation = new(seed: 1);
    private readonly SimulatedProcess _process;

    public ActorFixture(TimeProvider? clock = null, IDiskThread? disk = null)
    {
        _process = new(_simulation, node: 1, new(_simulation));
        Context = new(
            _process.System, clock ?? _process.Clock, _process.Lifetime,
            _ => disk ?? new SimulatedDiskThread(_process, () => DiskLatency.Fast));
        (Context.Node, Context.Election) = (StartRecorder("node", Node), StartRecorder("election", Election));
        (Context.Storage, Context.Maintenance) = (StartRecorder("storage", Storage), StartRecorder("snapshots", Snapshots));
        Context.Clock = StartRecorder("clock", Clock);
    }

    /// <summary>References to the five recording actors. A test replaces one of them with the actor under test.</summary>
    public ActorHost Context { get; }

    public List<object> Node { get; } = [];

    public List<object> Election { get; } = [];

    public List<object> Storage { get; } = [];

    public List<object> Snapshots { get; } = [];

    public List<object> Clock { get; } = [];

    /// <summary>Sends a message and runs all resulting work. Rethrows any exception that an actor throws.</summary>
    public void Tell(IActorRef actor, object message)
    {
        actor.Tell(message, ActorRefs.NoSender);
        Advance(TimeSpan.Zero);
    }

    public void Advance(TimeSpan time)
    {
        _simulation.RunFor(time);
        if (_process.Failure is { } failure) ExceptionDispatchInfo.Throw(failure);
    }

    private IActorRef StartRecorder(string name, List<object> messages) =>
        Context.Start($"recorded-{name}", () => new Recorder(messages));

    private sealed class Recorder(List<object> messages) : UntypedActor
    {
        protected override void OnReceive(object message) => messages.Add(message);
    }
}
