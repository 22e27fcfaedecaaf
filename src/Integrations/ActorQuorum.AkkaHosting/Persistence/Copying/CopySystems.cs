using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// The actor systems in which the plugins of a <see cref="JournalCopy"/> run. Each system is either a <see cref="RawPayloadSystem"/>, to
/// copy raw bytes, or the caller's system, to copy deserialized objects.
/// </summary>
/// <param name="Caller">The system that has the application's serializers.</param>
/// <param name="Events">The system of both journals.</param>
/// <param name="Snapshots">The system of both snapshot stores.</param>
internal sealed record CopySystems(ExtendedActorSystem Caller, ExtendedActorSystem Events, ExtendedActorSystem Snapshots)
{
    public ExtendedActorSystem Of(JournalItem item) => item.IsSnapshot ? Snapshots : Events;
}
