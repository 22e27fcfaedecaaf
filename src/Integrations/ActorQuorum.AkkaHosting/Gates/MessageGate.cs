using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Gates;

/// <summary>
/// Decides, before each message, whether an actor that must be unique in the cluster (a singleton or a shard) may still process messages.
/// The actor's <see cref="GatedQueue"/> consults it, so that a process that resumes after a pause does not work through its backlog while a
/// successor is running.
/// </summary>
internal abstract class MessageGate
{
    /// <summary>Whether the actor may process its next message. This is called often, from any thread.</summary>
    public abstract bool IsOpen { get; }

    /// <summary>The actor that holds the lease for its descendants, or null. It must keep working while the gate is closed.</summary>
    public virtual IActorRef? Owner => null;

    /// <summary>
    /// Whether a message from this sender is a termination message, which passes the closed gate. The actor is stopped after it.
    /// </summary>
    public virtual bool IsTerminationMessage(IActorRef? sender) => false;

    /// <summary>Asks the gate to call <see cref="GatedQueue.Wake"/> when it opens. A gate that never opens again ignores this.</summary>
    public virtual void WakeWhenOpen(GatedQueue queue)
    {
    }
}
