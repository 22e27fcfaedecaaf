using System.Buffers.Binary;
using System.Security.Cryptography;

namespace ActorQuorum.Journals.Exports;

/// <summary>One line of the file that <c>aq journal export</c> writes and <c>aq journal import</c> reads.</summary>
internal abstract record ExportItem(string PersistenceId)
{
    /// <summary>The 1-based line number in the file that is being imported, for error messages.</summary>
    public int Line { get; init; }
}

/// <summary>An exported event.</summary>
internal sealed record ExportedEvent(FoundEvent Found) : ExportItem(Found.PersistenceId)
{
    public StoredEvent Event => Found.Event;

    /// <summary>
    /// A hash of the payload, multiplied by an odd number derived from the sequence number, so that swapping two payloads changes the sum.
    /// An import compares the sum over a persistence ID's events with <see cref="ExportTrailer.Checksum"/> to detect edits.
    /// </summary>
    public long Checksum => BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(Event.Payload.Bytes)) * ((2 * Event.SequenceNr) + 1);
}

/// <summary>An exported snapshot.</summary>
/// <param name="PersistenceId">The persistence ID.</param>
/// <param name="SequenceNr">The snapshot's sequence number.</param>
/// <param name="Snapshot">The snapshot with its complete payload, even if it is stored in chunks.</param>
internal sealed record ExportedSnapshot(string PersistenceId, long SequenceNr, SnapshotManifest Snapshot) : ExportItem(PersistenceId);

/// <summary>
/// The last line of a persistence ID that has snapshots or deleted events. It describes the deleted events, which the export does not
/// contain.
/// </summary>
/// <param name="PersistenceId">The persistence ID.</param>
/// <param name="Deleted">The last deleted event.</param>
/// <param name="NeedsSnapshot">Whether a snapshot replaces the deleted events.</param>
/// <param name="Checksum">The sum of <see cref="ExportedEvent.Checksum"/> over the ID's exported events.</param>
internal sealed record ExportTrailer(string PersistenceId, EventFingerprint Deleted, bool NeedsSnapshot, long Checksum)
    : ExportItem(PersistenceId);

/// <summary>
/// Reports that a persistence ID has lost events. An import rejects this line, so that nobody imports the incomplete history by mistake.
/// </summary>
internal sealed record ExportedLoss(string PersistenceId, string Problem) : ExportItem(PersistenceId);
