using System.Runtime.Serialization;
using ActorQuorum.Journals;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// Thrown by a recovery or a query when a stored event cannot be read, because its serializer or event adapter failed, or because the event
/// is corrupt. For a corrupt event, it is the inner exception of an <see cref="InvalidDataException"/>.
/// </summary>
public sealed class UnreadableEventException : SerializationException
{
    internal UnreadableEventException(string persistenceId, long sequenceNr, long? offset, Exception cause)
        : base(
            $"Event {sequenceNr} of '{persistenceId}'{(offset is null ? "" : $" at offset {offset}")} is unreadable. {cause.Message}",
            cause)
    {
        PersistenceId = persistenceId;
        SequenceNr = sequenceNr;
        Offset = offset;
    }

    /// <summary>The event's persistence ID.</summary>
    public string PersistenceId { get; }

    /// <summary>The event's sequence number. If the data is corrupt, this is the last of the events that were stored together.</summary>
    public long SequenceNr { get; }

    /// <summary>The event's offset in the query, within its cluster. Null if a recovery failed and could not find the offset.</summary>
    public long? Offset { get; }

    /// <summary>
    /// Returns the exception to throw. Corruption is wrapped in an <see cref="InvalidDataException"/>, because applications catch that
    /// type.
    /// </summary>
    internal Exception WrapIfCorrupt(StoredEvent stored) => stored.Corruption is null ? this : new InvalidDataException(Message, this);
}
