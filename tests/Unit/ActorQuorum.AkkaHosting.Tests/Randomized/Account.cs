using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>Its state is all its events in a row. The meter has the same state, but only in its snapshots.</summary>
internal sealed class Account : ReceivePersistentActor
{
    public const string Meter = "meter";
    public const string Tag = "entries";

    private string _state = "";
    private IActorRef? _saver;

    public Account(string id, bool deletes)
    {
        PersistenceId = id;
        Recover<SnapshotOffer>(offer => _state = (string)offer.Snapshot);
        Recover<string>(letter => _state += letter);
        Command<string>(Add);
        Command<SaveSnapshotSuccess>(saved =>
        {
            _saver?.Tell(_state);
            if (deletes) DeleteMessages(saved.Metadata.SequenceNr - (_state.Length % 2));
        });
        CommandAny(_ => { });
    }

    public override string PersistenceId { get; }

    private void Add(string letters)
    {
        if (PersistenceId == Meter && letters.Length > 0)
        {
            _saver = Sender;
            SaveSnapshot(_state += letters);
            return;
        }

        PersistAll(letters.Select(letter => new Tagged($"{letter}", [Tag])), stored => _state += (string)stored.Payload);
        DeferAsync(letters, _ =>
        {
            Sender.Tell(_state);
            if (letters.Length > 1) SaveSnapshot(_state);
        });
    }
}
