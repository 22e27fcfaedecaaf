using ActorQuorum.Commands;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Exports;

/// <summary>
/// Checks that an export file is still complete before its persistence ID is erased. An operator repairs an ID by exporting, editing,
/// erasing and importing it, and its actor could have written more in the meantime.
/// </summary>
internal static class ExportComparison
{
    /// <summary>
    /// Describes the first stored event, snapshot or delete that the file lacks, or returns null. Payloads are not compared, because the
    /// operator may have edited them.
    /// </summary>
    public static async Task<string?> FindMissingAsync(
        JournalRouter router, MultiClusterSnapshots snapshots, string persistenceId, IEnumerable<ExportItem> file,
        CancellationToken cancellationToken)
    {
        var exported = file.Where(item => item.PersistenceId == persistenceId).Select(Identify).ToHashSet();
        var reader = new MultiClusterEventReader(router, isUrgent: false);
        var before = await reader.FindAsync(KeyName.Of(persistenceId), cancellationToken).AnyContext();

        // An erasure has already begun, so the ID can no longer be read or written, and there is nothing to compare.
        if (before.Record.IsErasing || before.Record.AwaitsRepair) return null;
        await foreach (var item in new JournalExport(router, snapshots).ReadIdAsync(persistenceId, cancellationToken).AnyContext())
            if (Identify(item) is { } stored && !exported.Contains(stored))
                return $"{stored.Kind} {stored.Number}";
        var after = await reader.FindAsync(before.Id, cancellationToken).AnyContext();
        return after.Record == before.Record ? null : "the newest changes";
    }

    /// <summary>
    /// Returns the values by which an item is compared, or null for an item that is not compared. Unused values are zero.
    /// </summary>
    private static (string Kind, long Number, long Ticks, int Writer)? Identify(ExportItem item) => item switch
    {
        ExportedEvent { Event: var stored } => ("event", stored.SequenceNr, stored.Timestamp, stored.WriterHash),
        ExportedSnapshot snapshot => ("snapshot", snapshot.SequenceNr, snapshot.Snapshot.Timestamp.Ticks, 0),
        ExportTrailer { Deleted.SequenceNr: > 0 and var last } => ("the delete up to event", last, 0, 0),
        _ => null,
    };
}
