using ActorQuorum.Hosting;
using Akka.Actor;

namespace ActorQuorum.Actors.Startup;

/// <summary>The environment for the actors of one node. The simulator replaces every part.</summary>
/// <param name="System">The node's own actor system.</param>
/// <param name="Time">The node's only clock. Its timestamps are monotonic.</param>
/// <param name="Lifetime">Stops all actors when one of them fails.</param>
/// <param name="StartDisk">Starts a disk thread with the given name.</param>
internal sealed record ActorEnvironment(ActorSystem System, TimeProvider Time, NodeLifetime Lifetime, Func<string, IDiskThread> StartDisk)
{
    /// <summary>
    /// Given an actor's mailbox size, returns how many messages the actor may handle in its next turn (see <see cref="TurnActor"/>). If
    /// null, the configured limit applies.
    /// </summary>
    public Func<int, int>? LimitTurn { get; init; }

    /// <summary>Maps an actor's name to its dispatcher. If null, all actors use the default dispatcher.</summary>
    public Func<string, string>? GetDispatcher { get; init; }

    public IActorRef Start(string name, Func<ActorBase> create)
    {
        var props = Props.CreateBy(new Producer(create, Lifetime));
        return System.ActorOf(GetDispatcher is { } getDispatcher ? props.WithDispatcher(getDispatcher(name)) : props, name);
    }

    private sealed class Producer(Func<ActorBase> create, NodeLifetime lifetime) : IIndirectActorProducer
    {
        public Type ActorType => typeof(ActorBase);

        public ActorBase Produce()
        {
            try
            {
                return create();
            }
            catch (Exception cause)
            {
                // Stop the whole node. Akka would stop only this actor, leaving the other actors waiting for it.
                lifetime.Fail(cause);
                throw;
            }
        }

        public void Release(ActorBase actor)
        {
        }
    }
}
