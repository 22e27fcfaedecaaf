using System.Buffers.Binary;
using System.Security.Cryptography;

namespace ActorQuorum.Journals.Exports;

/// <summary>One line of an export.</summary>
internal abstract record ExportItem(string PersistenceId)
{
    /// <summary>The place in the file that an import reads, from 1.</summary>
    public int Line { get; init; }
}

internal sealed record ExportedEvent(FoundEvent Found) : ExportItem(Found.PersistenceId)
{
    public StoredEvent Event => Found.Event;

    /// <summary>The sum of these numbers tells whether somebody has edited the events of an id.</summary>
    public long Checksum => BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(Event.Payload.Bytes)) * ((2 * Event.SequenceNr) + 1);
}

/// <param name="PersistenceId">The persistence id.</param>
/// <param name="SequenceNr">The snapshot's number.</param>
/// <param name="Whole">The snapshot with all its bytes.</param>
internal sealed record ExportedSnapshot(string PersistenceId, long SequenceNr, SnapshotManifest Whole) : ExportItem(PersistenceId);

/// <summary>Describes an id's deleted events, which the export lacks.</summary>
/// <param name="PersistenceId">The persistence id.</param>
/// <param name="Deleted">The last deleted event.</param>
/// <param name="NeedsSnapshot">Whether a snapshot replaces the deleted events.</param>
/// <param name="Checksum">The sum of the <see cref="ExportedEvent.Checksum"/> of the id's events.</param>
internal sealed record ExportedRecord(string PersistenceId, EventMark Deleted, bool NeedsSnapshot, long Checksum)
    : ExportItem(PersistenceId);

/// <summary>The id has lost events. An import refuses this line, so that nobody stores the rest by mistake.</summary>
internal sealed record ExportedLoss(string PersistenceId, string Problem) : ExportItem(PersistenceId);
