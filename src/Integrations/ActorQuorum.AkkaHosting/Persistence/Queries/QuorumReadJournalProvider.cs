using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;

namespace ActorQuorum.AkkaHosting.Persistence.Queries;

/// <summary>The Akka.Persistence.Query plugin that creates <see cref="QuorumReadJournal"/>. HOCON names this class.</summary>
internal sealed class QuorumReadJournalProvider(ExtendedActorSystem system, Config config) : IReadJournalProvider
{
    public IReadJournal GetReadJournal() => new QuorumReadJournal(system, config);
}
