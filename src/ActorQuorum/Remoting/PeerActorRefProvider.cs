using Akka.Actor;
using Akka.Event;
using Akka.Remote;

namespace ActorQuorum.Remoting;

/// <summary>
/// Extends Akka.Remote's provider to deliver peer messages locally, whichever host name they are addressed to. By default, Akka
/// drops a message whose host name differs from this node's configured one, such as localhost instead of 127.0.0.1.
/// </summary>
internal sealed class PeerActorRefProvider(string systemName, Settings settings, EventStream eventStream)
    : RemoteActorRefProvider(systemName, settings, eventStream), IRemoteActorRefProvider
{
    // Akka.Remote calls this only for received messages.
    IInternalActorRef IRemoteActorRefProvider.ResolveActorRefWithLocalAddress(string path, Address localAddress)
    {
        var actor = ResolveActorRefWithLocalAddress(path, localAddress);
        return actor is RemoteActorRef && PeerRouting.IsReceiver(actor.Path)
            ? (IInternalActorRef)ResolveActorRef(new RootActorPath(localAddress) / actor.Path.Elements)
            : actor;
    }
}
