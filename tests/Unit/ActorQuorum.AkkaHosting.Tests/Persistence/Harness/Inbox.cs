using System.Threading.Channels;
using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>An actor whose messages a test reads.</summary>
internal sealed class Inbox
{
    private readonly Channel<object> _messages = Channel.CreateUnbounded<object>();

    public Inbox(ActorSystem system) => Ref = system.ActorOf(Props.Create(() => new Receiver(_messages.Writer)));

    public IActorRef Ref { get; }

    public Task<object> NextAsync() => _messages.Reader.ReadAsync().AsTask().InTime();

    private sealed class Receiver(ChannelWriter<object> messages) : UntypedActor
    {
        protected override void OnReceive(object message) => messages.TryWrite(message);
    }
}
