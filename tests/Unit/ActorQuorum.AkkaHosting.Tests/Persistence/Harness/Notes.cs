using System.Text;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Serialization;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

internal sealed record Note(string Text);

/// <summary>An event that <see cref="DraftAdapter"/> stores as a tagged <see cref="Note"/>.</summary>
internal sealed record Draft(string Text);

internal sealed record Reply(IActorRef To);

/// <summary>Fails for the text "bad", and checks its manifest when it reads.</summary>
internal sealed class NoteSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public static string Settings { get; } = $$"""
        akka.actor.serializers.note = "{{typeof(NoteSerializer).AssemblyQualifiedName}}"
        akka.actor.serialization-bindings { "{{typeof(Note).AssemblyQualifiedName}}" = note }

        """;

    public override int Identifier => -4711;

    public override string Manifest(object o) => "note-v2";

    public override byte[] ToBinary(object obj) =>
        obj is Note { Text: not "bad" and var text } ? Encoding.UTF8.GetBytes(text) : throw new FormatException("the note is bad");

    public override object FromBinary(byte[] bytes, string manifest) =>
        manifest == "note-v2" ? new Note(Encoding.UTF8.GetString(bytes)) : throw new FormatException(manifest);
}

internal sealed class DraftAdapter : IEventAdapter
{
    public string Manifest(object evt) => "draft-v1";

    public object ToJournal(object evt) => new Tagged(new Note(((Draft)evt).Text), ["drafts"]);

    public IEventSequence FromJournal(object evt, string manifest) => EventSequence.Single(new Draft($"{((Note)evt).Text} ({manifest})"));
}

/// <summary>Persists each draft, and answers a string with all texts so far. Saves a snapshot after every second event.</summary>
internal sealed class Notebook : ReceivePersistentActor
{
    private string _texts = "";

    public Notebook(string persistenceId, QuorumPersistenceOptions? plugins)
    {
        (PersistenceId, JournalPluginId, SnapshotPluginId) = (persistenceId, plugins?.JournalPluginId, plugins?.SnapshotPluginId);
        Recover<SnapshotOffer>(offer => _texts = $"[{offer.Snapshot}]");
        Recover<Draft>(draft => _texts += draft.Text);
        Command<Draft>(draft => Persist(draft, _ =>
        {
            _texts += draft.Text;
            if (LastSequenceNr % 2 == 0) SaveSnapshot(_texts);
        }));
        Command<string>(_ => Sender.Tell(_texts));
    }

    public override string PersistenceId { get; }
}
