namespace ActorQuorum.Journals.Snapshots;

/// <summary>
/// Selects snapshots by sequence number and timestamp, like Akka's <c>SnapshotSelectionCriteria</c>. All bounds are inclusive.
/// </summary>
internal sealed record SnapshotCriteria(long MinSequenceNr, long MaxSequenceNr, DateTime MinTimestamp, DateTime MaxTimestamp)
{
    public static SnapshotCriteria All { get; } = new(0, long.MaxValue, DateTime.MinValue, DateTime.MaxValue);

    public bool Matches(long sequenceNr, DateTime timestamp) =>
        sequenceNr >= MinSequenceNr && sequenceNr <= MaxSequenceNr && timestamp >= MinTimestamp && timestamp <= MaxTimestamp;
}
