using ActorQuorum.JournalFormats;

namespace ActorQuorum.Journals;

/// <summary>
/// Creates the errors that a persistent actor gets when the stored state of its persistence ID (its <see cref="IdRecord"/>) contradicts
/// what the actor has recovered, for example after an erasure, a restore from backup or a second writer.
/// </summary>
internal static class RecordErrors
{
    private const string RestartAdvice = "Restart this actor so that it recovers";

    public static QuorumException Erasing() =>
        Reject("the persistence ID is being erased. If the erasure was interrupted, run `aq journal erase` or EraseAsync again");

    public static QuorumException Unexpected(IdRecord stored, long knownHead)
    {
        if (stored.IsErasing) return Erasing();
        if (stored.Head < knownHead)
        {
            return Reject(
                $"the journal ends at sequence number {stored.Head}, but this writer is at {knownHead}, so its events would leave a gap. "
                + $"The cluster may have been restored, or the ID erased. {RestartAdvice}");
        }

        return Reject(stored.Head > knownHead
            ? $"another writer has stored events up to sequence number {stored.Head}, but this one knows only {knownHead}. "
                + "Run one actor for each persistence ID, and restart this actor so that it recovers"
            : $"another writer has stored other events up to sequence number {stored.Head}, after an erasure or a restore. "
                + RestartAdvice);
    }

    public static QuorumException Changed() =>
        Reject("another writer has concurrently deleted, erased or replaced events of this persistence ID. Try again");

    public static QuorumException LostSnapshot(long sequenceNr) => Reject(
        $"the snapshot {sequenceNr} that this actor relies on is gone. The cluster may have been restored, or the ID erased. "
        + RestartAdvice);

    public static QuorumException MissingSnapshot(long deletedTo, string? cluster = null) => Reject(
        $"the events up to {deletedTo} are deleted, and the snapshot that replaced them is missing. A restore may have lost it"
        + (cluster is null ? ". " : $", in cluster '{cluster}'. ")
        + "Check the key prefix of the snapshot store. Otherwise import the id from a backup that has the snapshot, or erase the id");

    public static QuorumException ForeignSnapshot(long sequenceNr) => Reject(
        $"the snapshot {sequenceNr} does not match the journal's events, because it was taken before an erasure or a restore. "
        + "If this error repeats, erase the id together with its snapshots, and import the events that it should have");

    public static QuorumException Importing(IdRecord stored) => Reject(stored.AwaitsRepair
        ? "the persistence ID was erased for a repair. Import its events with `aq journal import`, or erase it without --exported"
        : $"an import has stored only {stored.Head} of {stored.ImportedTo} events. Run `aq journal import` again, or erase the id");

    private static QuorumException Reject(string problem) => new(QuorumError.Refused, problem);
}
