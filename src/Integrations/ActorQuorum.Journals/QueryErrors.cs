using ActorQuorum.JournalFormats;

namespace ActorQuorum.Journals;

/// <summary>The errors of a query that cannot continue from its position. Each says how the reader can resume.</summary>
internal static class QueryErrors
{
    public static UnknownOffsetException Restored(string persistenceId, long sequenceNr) => new(
        $"The journal was restored, so '{persistenceId}' may now have other events up to number {sequenceNr}. Read it from the start.",
        sequenceNr, 0);

    public static UnknownOffsetException Erased(string persistenceId, long sequenceNr) => new(
        $"'{persistenceId}' was erased, so it may now have other events up to number {sequenceNr}. Read it from the start.", sequenceNr, 0);

    public static UnknownOffsetException Repaired(long offset, long resumeOffset) =>
        new(DescribeRepair($"{offset}", resumeOffset == 0 ? null : $"offset {resumeOffset}"), offset, resumeOffset) { IsRepair = true };

    /// <summary>Explains that a query has reached a repair. <paramref name="resume"/> is null if it is unknown where to continue.</summary>
    public static string DescribeRepair(string offset, string? resume) =>
        $"A persistence ID was erased for a repair after the offset {offset}, so the query would return its events a second time. "
        + (resume is null
            ? "Start again from the offset that you have stored."
            : $"Rebuild the read model, or remove that ID's data from it and continue from {resume}.");

    public static UnknownOffsetException NotIssued(PersistenceKeys keys, IssuedOffsets issued, long offset)
    {
        var end = issued.FindEndOfEra(offset);
        var advice = end > 0
            ? "If the cluster was restored or recovered, the reader has seen events that are lost. "
                + $"Rebuild the read model from the start, or continue from offset {end} to get the events since then."
            : "It belongs to another journal, or to events that a restore has lost. Start again without an offset.";
        return new($"The journal '{keys.Prefix}' has not issued the offset {offset}. {advice}", offset, end)
        {
            PrecedesAllEvents = issued.Eras.All(era => era.Last == 0 || era.First > offset),
        };
    }

    /// <summary>
    /// Creates the error for an event that a rollback has lost. The reader can resume from the same offset, because offsets are derived
    /// from the leader's clock, so events written after the rollback have higher offsets than the lost ones.
    /// </summary>
    public static UnknownOffsetException RolledBack(PersistenceKeys keys, long offset) => new(
        $"The journal '{keys.Prefix}' was rolled back, and no longer has the event at offset {offset}. "
        + "Rebuild the read model from the start, or continue from that offset to get the events since the rollback.", offset, offset);
}
