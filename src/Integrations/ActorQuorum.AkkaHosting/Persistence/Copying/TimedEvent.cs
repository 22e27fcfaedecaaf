using Akka.Actor;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// Wraps an event so that <see cref="JournalCopy"/> can write it with its original timestamp. Akka calls <see cref="Update"/> before each
/// write, and the standard implementation of that method drops the timestamp.
/// </summary>
internal sealed class TimedEvent(IPersistentRepresentation inner) : IPersistentRepresentation
{
    public object Payload => inner.Payload;

    public string Manifest => inner.Manifest;

    public string PersistenceId => inner.PersistenceId;

    public long SequenceNr => inner.SequenceNr;

    public long Timestamp => inner.Timestamp;

    public string WriterGuid => inner.WriterGuid;

    public bool IsDeleted => false;

    public IActorRef Sender => inner.Sender;

    public IPersistentRepresentation WithTimestamp(long timestamp) => inner.WithTimestamp(timestamp);

    public IPersistentRepresentation WithPayload(object payload) => inner.WithPayload(payload);

    public IPersistentRepresentation WithManifest(string manifest) => inner.WithManifest(manifest);

    public IPersistentRepresentation Update(long sequenceNr, string persistenceId, bool isDeleted, IActorRef sender, string writerGuid) =>
        new Persistent(Payload, sequenceNr, persistenceId, Manifest, isDeleted, sender, writerGuid, Timestamp);
}
