using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace GrowingJournal;

/// <summary>Stores each deposit, and then confirms it. It knows nothing of clusters.</summary>
internal sealed class Account : ReceivePersistentActor
{
    public Account(string persistenceId)
    {
        PersistenceId = persistenceId;
        Recover<int>(_ => { });
        Command<int>(amount => Persist(new Tagged(amount, ["deposits"]), _ => Sender.Tell(amount)));
    }

    public override string PersistenceId { get; }
}
