using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting;
using Akka.Actor;

namespace ActorQuorum.Tests.Actors.Election;

/// <summary>A storage actor whose writes complete immediately.</summary>
internal sealed class InstantStorage(ActorHost context, IPeers peers) : UntypedActor
{
    protected override void OnReceive(object message)
    {
        if (message is not PersistWork(var persist, _)) return;
        context.Election.Tell(new Persisted(persist.LastIndex, persist.Generation, persist.Sequence));
        foreach (var waiting in persist.OnceDurable) peers.Send(waiting);
    }
}
