using System.Runtime.Serialization;
using ActorQuorum.Journals;

namespace ActorQuorum.AkkaHosting;

/// <summary>A stored event cannot be read, because its serializer or its event adapter has failed, or because it is damaged.</summary>
public sealed class UnreadableEventException : SerializationException
{
    internal UnreadableEventException(string persistenceId, long sequenceNr, long? offset, Exception cause)
        : base(
            $"Event {sequenceNr} of '{persistenceId}'{(offset is null ? "" : $" at offset {offset}")} is unreadable. {cause.Message}",
            cause) => (PersistenceId, SequenceNr, Offset) = (persistenceId, sequenceNr, offset);

    /// <summary>The persistence id.</summary>
    public string PersistenceId { get; }

    /// <summary>The sequence number. For damage, that of the last of the events that are stored together.</summary>
    public long SequenceNr { get; }

    /// <summary>The offset that the event has in the query, within its cluster. Null if a recovery cannot find it.</summary>
    public long? Offset { get; }

    /// <summary>Programs catch damage as an <see cref="InvalidDataException"/>.</summary>
    internal Exception For(StoredEvent stored) => stored.Damage is null ? this : new InvalidDataException(Message, this);
}
