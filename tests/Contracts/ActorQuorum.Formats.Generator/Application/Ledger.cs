using System.Security.Cryptography;
using System.Text;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace ActorQuorum.Formats.Generator.Application;

/// <summary>
/// A persistent actor that stores and deletes what it is told to. Its events and snapshots are strings, because Akka's serializer would
/// store the assembly name of any other type.
/// </summary>
internal sealed class Ledger : ReceivePersistentActor
{
    private readonly List<string> _recovered = [];
    private IActorRef _requester = ActorRefs.Nobody;

    public Ledger(string persistenceId)
    {
        PersistenceId = persistenceId;
        Recover<SnapshotOffer>(offer => _recovered.Add(
            $"snapshot {offer.Metadata.SequenceNr} at {offer.Metadata.Timestamp.Ticks}: {Abbreviate(offer.Snapshot)}"));
        Recover<string>(text => _recovered.Add($"event {LastSequenceNr}: {Abbreviate(text)}"));

        Command<Describe>(_ => Sender.Tell((string[])[.. _recovered, $"highest sequence number {LastSequenceNr}"]));
        Command<Append>(append =>
        {
            PersistAll(append.Events.Select(text => append.Tags.Length == 0 ? (object)text : new Tagged(text, append.Tags)), _ => { });
            DeferAsync(append, _ => Sender.Tell(LastSequenceNr));
        });
        Command<Save>(save => Request(() => SaveSnapshot(save.State)));
        Command<DeleteEventsTo>(delete => Request(() => DeleteMessages(delete.SequenceNr)));
        Command<DeleteSnapshotAt>(delete => Request(() => DeleteSnapshot(delete.SequenceNr)));
        Command<object>(
            result => result is SaveSnapshotSuccess or DeleteMessagesSuccess or DeleteSnapshotSuccess,
            _ => _requester.Tell(LastSequenceNr));
        CommandAny(failure => _requester.Tell(new Status.Failure(new InvalidOperationException($"{PersistenceId}: {failure}"))));
    }

    public override string PersistenceId { get; }

    /// <summary>Shows a long event or snapshot as its hash.</summary>
    public static string Abbreviate(object payload) => (string)payload is { Length: > 64 } text
        ? $"{text.Length} characters with SHA-256 {Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))}"
        : $"\"{payload}\"";

    private void Request(Action send)
    {
        _requester = Sender;
        send();
    }

    /// <summary>Asks for the lines that describe the recovery. All other commands return the highest sequence number.</summary>
    public sealed record Describe;

    /// <summary>Stores the events in one atomic write.</summary>
    public sealed record Append(string[] Tags, params string[] Events);

    public sealed record Save(string State);

    public sealed record DeleteEventsTo(long SequenceNr);

    public sealed record DeleteSnapshotAt(long SequenceNr);
}
