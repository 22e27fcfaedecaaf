using ActorQuorum.Remoting.Encodings;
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
    private const int MaxKnownPaths = 32;

    /// <summary>The receiving actors, by the paths that peers use. They live as long as the system.</summary>
    private volatile Dictionary<string, IInternalActorRef> _receivers = [];

    // Akka.Remote calls this only for received messages.
    IInternalActorRef IRemoteActorRefProvider.ResolveActorRefWithLocalAddress(string path, Address localAddress)
    {
        if (_receivers.TryGetValue(path, out var actor)) return actor;
        actor = ResolveActorRefWithLocalAddress(path, localAddress);
        if (!PeerRouting.IsReceiver(actor.Path)) return actor;

        // A remote reference means that the sender used another host name for this node, so resolve the same path locally.
        if (actor is RemoteActorRef) actor = (IInternalActorRef)ResolveActorRef(new RootActorPath(localAddress) / actor.Path.Elements);

        // Cache only actors that exist, and bound the cache, because other nodes choose the paths.
        if (actor is ActorRefWithCell && _receivers.Count < MaxKnownPaths && path.Length <= MessageEncoding.HeaderLimitBytes)
            _receivers = new(_receivers) { [path] = actor };
        return actor;
    }
}
