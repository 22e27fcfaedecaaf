using ActorQuorum.JournalFormats;

namespace ActorQuorum.Journals;

/// <summary>
/// Identifies one event of a persistence ID by its sequence number and a hash of its writer (the actor incarnation that persisted it), much
/// as Raft identifies a log entry by index and term.
/// </summary>
/// <remarks>
/// Each writer produces one linear history, and its first event records which writer it follows, so a matching fingerprint implies that all
/// earlier events match too. After an erasure or a restore from backup, the same sequence number has a different writer, which is how a
/// diverged history is detected.
/// </remarks>
/// <param name="SequenceNr">The event's sequence number, or zero for no event.</param>
/// <param name="WriterHash">The <see cref="StoredEvent.WriterHash"/>, or zero if it is unknown.</param>
internal readonly record struct EventFingerprint(long SequenceNr, int WriterHash)
{
    /// <summary>
    /// Returns whether the history that <paramref name="record"/> describes includes this event, or null if the caller must read the stored
    /// event to decide. A record knows only the writers of its last event (<c>Head</c>), its last deleted event (<c>DeletedTo</c>), and its
    /// last event in an earlier cluster (<c>Earlier</c>). An event that can no longer be checked counts as included.
    /// </summary>
    public bool? IsIn(IdRecord record)
    {
        if (SequenceNr > record.Head) return false;
        if (WriterHash == 0 || SequenceNr == 0 || SequenceNr < record.DeletedTo) return true;
        if (SequenceNr == record.DeletedTo) return record.DeletedWriter == 0 || record.DeletedWriter == WriterHash;
        if (SequenceNr == record.Head && record.Writer == WriterHash) return true;
        return SequenceNr == record.Earlier?.Head && record.Earlier.Writer == WriterHash ? true : null;
    }

    /// <summary>Whether <paramref name="stored"/> has the same sequence number but a different known writer.</summary>
    public bool Contradicts(StoredEvent stored) =>
        stored.SequenceNr == SequenceNr && stored.WriterHash != 0 && stored.WriterHash != WriterHash;
}
