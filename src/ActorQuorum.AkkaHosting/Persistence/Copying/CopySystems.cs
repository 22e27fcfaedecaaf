using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>Says where the plugins of a copy run: in a <see cref="ByteSystem"/>, or with objects in the caller's system.</summary>
/// <param name="Caller">The system that has the program's serializers.</param>
/// <param name="Events">The system of both journals.</param>
/// <param name="Snapshots">The system of both snapshot stores.</param>
internal sealed record CopySystems(ExtendedActorSystem Caller, ExtendedActorSystem Events, ExtendedActorSystem Snapshots)
{
    public ExtendedActorSystem Of(JournalItem item) => item.IsSnapshot ? Snapshots : Events;
}
