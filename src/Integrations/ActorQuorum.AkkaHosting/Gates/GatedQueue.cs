using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Gates;

/// <summary>
/// Wraps an actor's mailbox queue so that it appears empty while a <see cref="MessageGate"/> is closed, which keeps a singleton or shard
/// from working without its lease or leadership. <see cref="ActorGates"/> installs it.
/// </summary>
/// <remarks>
/// The actor can still be stopped, because system messages use another queue. Its remaining messages then become dead letters.
/// </remarks>
internal sealed class GatedQueue(IMessageQueue inner, MessageGate gate, ActorCell actor) : IMessageQueue, IDequeBasedMessageQueueSemantics
{
    private StrongBox<Envelope>? _terminationMessage;

    public bool HasMessages => Volatile.Read(ref _terminationMessage) is not null || (inner.HasMessages && IsOpen());

    public int Count => inner.Count;

    /// <summary>Makes the dispatcher schedule the mailbox again, by sending a dummy message that <see cref="Enqueue"/> drops.</summary>
    public void Wake() => actor.Self.Tell(WakeUp.Instance, ActorRefs.NoSender);

    public void Enqueue(IActorRef receiver, Envelope envelope)
    {
        if (envelope.Message is WakeUp) return;
        if (gate.IsTerminationMessage(envelope.Sender)) Volatile.Write(ref _terminationMessage, new(envelope));
        else inner.Enqueue(receiver, envelope);
    }

    /// <summary>Only a stash calls this, and Akka gives every actor with a stash a queue that supports it.</summary>
    public void EnqueueFirst(Envelope envelope) => ((IDequeBasedMessageQueueSemantics)inner).EnqueueFirst(envelope);

    public bool TryDequeue(out Envelope envelope)
    {
        if (Volatile.Read(ref _terminationMessage) is { } last)
        {
            // When the lease is lost, Akka's singleton manager sends its singleton a termination message. Deliver it despite the closed
            // gate, and stop the actor. The mailbox processes the stop right after this message.
            envelope = last.Value;
            _terminationMessage = null;
            actor.Stop();
            return true;
        }

        envelope = default;
        return IsOpen() && inner.TryDequeue(out envelope);
    }

    public void CleanUp(IActorRef owner, IMessageQueue deadletters) => inner.CleanUp(owner, deadletters);

    private bool IsOpen()
    {
        if (gate.IsOpen) return true;
        gate.WakeWhenOpen(this);

        // The gate may have opened before this queue was registered.
        return gate.IsOpen;
    }

    private sealed class WakeUp : INoSerializationVerificationNeeded, IDeadLetterSuppression
    {
        public static WakeUp Instance { get; } = new();
    }
}
