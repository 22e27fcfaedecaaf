using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals;

/// <summary>
/// Names one event, and with it all before it. A writer has one line of events, and its first one names the writer that it follows. After
/// an erasure or a restore, the same sequence number has another writer.
/// </summary>
/// <param name="SequenceNr">The event's number. Zero stands for no event.</param>
/// <param name="Writer">The <see cref="StoredEvent.Writer"/>, or zero if it is not known.</param>
internal readonly record struct EventMark(long SequenceNr, int Writer)
{
    /// <summary>Returns whether a record has this event, or null if only the event itself can tell.</summary>
    public bool? IsIn(IdRecord record)
    {
        if (SequenceNr > record.Head) return false;
        if (Writer == 0 || SequenceNr == 0 || SequenceNr < record.DeletedTo) return true;
        if (SequenceNr == record.DeletedTo) return record.DeletedWriter == 0 || record.DeletedWriter == Writer;
        if (SequenceNr == record.Head && record.Writer == Writer) return true;
        return SequenceNr == record.Earlier?.Head && record.Earlier.Writer == Writer ? true : null;
    }

    /// <summary>Whether a stored event has this number, and another writer.</summary>
    public bool Contradicts(StoredEvent stored) => stored.SequenceNr == SequenceNr && stored.Writer != 0 && stored.Writer != Writer;
}
