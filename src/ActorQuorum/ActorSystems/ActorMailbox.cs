using System.Collections.Concurrent;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Akka.Remote.Transport;

namespace ActorQuorum.Hosting;

/// <summary>
/// An unbounded Akka.NET mailbox that counts the bytes of its queued messages from other nodes in <see cref="InboundLoad"/>, for
/// backpressure on incoming connections. Both the node's actors and Akka.Remote's actors use it.
/// </summary>
internal sealed class ActorMailbox(Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<ActorMailbox.Queue>
{
    private readonly InboundLoad? _load = settings.Setup.Get<InboundLoad>() is { HasValue: true } load ? load.Value : null;
    private readonly bool _dropsAutoReceived = config.GetBoolean("refuse-auto-received");

    public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new Queue(_load, _dropsAutoReceived);

    internal sealed class Queue(InboundLoad? load, bool dropsAutoReceived) : IMessageQueue, IUnboundedMessageQueueSemantics
    {
        private readonly ConcurrentQueue<Envelope> _messages = new();

        public bool HasMessages => !_messages.IsEmpty;

        public int Count => _messages.Count;

        public void Enqueue(IActorRef receiver, Envelope envelope)
        {
            // Optionally drop messages that Akka handles itself, such as PoisonPill and Identify, because they would let external code stop
            // the actor. The node's actors also work in batches, which they finish when they find the mailbox empty. An actor never sees
            // these messages, so a batch that ends with one might never be finished. Terminated is kept, because DeathWatch needs it.
            if (dropsAutoReceived && envelope.Message is IAutoReceivedMessage and not Terminated) return;
            if (load is not null && SizeOf(envelope.Message) is >= 0 and var size) load.Add(size);
            _messages.Enqueue(envelope);
        }

        public bool TryDequeue(out Envelope envelope)
        {
            if (!_messages.TryDequeue(out envelope)) return false;
            if (load is not null && SizeOf(envelope.Message) is >= 0 and var size) load.Remove(size);
            return true;
        }

        public void CleanUp(IActorRef owner, IMessageQueue deadletters)
        {
            while (TryDequeue(out var envelope)) deadletters.Enqueue(owner, envelope);
        }

        /// <summary>Returns the size of a message from a peer, or -1 for a local message.</summary>
        private static int SizeOf(object message) => message switch
        {
            InboundPayload frame => frame.Payload.Length,
            IFromWire fromWire => fromWire.SizeBytes,
            _ => -1,
        };
    }
}
