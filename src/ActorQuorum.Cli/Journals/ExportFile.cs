using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;

namespace ActorQuorum.Cli.Journals;

/// <summary>
/// Writes the file of <c>aq journal export</c>, with everything that persistent actors need for recovery: their events, snapshots and
/// deletion markers.
/// </summary>
internal static class ExportFile
{
    private const int MaxWarnings = 20;

    /// <summary>
    /// Exports one persistence ID, or all of them if <paramref name="id"/> is null. Prints a warning for each persistence ID whose actor
    /// could not recover from the file.
    /// </summary>
    /// <remarks>
    /// An <see cref="ExportTrailer"/> holds a persistence ID's metadata, including how far its events are deleted. If the record requires
    /// a snapshot, the export itself reports a missing one as a problem. Otherwise deleted events without a snapshot only get a notice.
    /// </remarks>
    public static async Task<(long Events, long Snapshots)> WriteAsync(
        JournalRouter router, MultiClusterSnapshots snapshots, string? id, Stream stream)
    {
        var export = new JournalExport(router, snapshots);
        var output = new EventOutput(stream, OutputFormat.Json, hasOffsets: true, isExact: true);
        (long Events, long Snapshots) counts = default;
        var isEmpty = true;
        ExportTrailer? trailer = null;
        await foreach (var item in id is null ? export.ReadAllAsync(default) : export.ReadIdAsync(id, default))
        {
            output.Write(item);
            isEmpty = false;
            trailer = item as ExportTrailer ?? trailer;
            if (item is ExportedEvent) counts.Events++;
            if (item is ExportedSnapshot) counts.Snapshots++;
        }

        if (id is not null && isEmpty)
            throw new CommandFailedException($"'{TerminalText.Escape(id)}' has no events. Try: aq journal list");
        await stream.FlushAsync();
        if (id is not null) await ProjectionOutput.WarnOfRetainedEventsAsync(router, id);
        if (id is not null && counts.Snapshots == 0 && trailer is { NeedsSnapshot: false, Deleted.SequenceNr: > 0 })
        {
            ErrorLine.Write(
                $"The file has only {counts.Events} of the events 1 to {trailer.Deleted.SequenceNr + counts.Events}, and no snapshots. "
                + "The others are deleted.");
        }

        foreach (var (name, problem) in export.Problems.OrderBy(pair => pair.Key, StringComparer.Ordinal).Take(MaxWarnings))
            ErrorLine.Write($"The file lacks the state of '{TerminalText.Escape(name)}': {problem.TrimEnd('.')}.");
        if (export.Problems.Count > MaxWarnings) ErrorLine.Write($"IDs with such problems: {export.Problems.Count}.");
        if (snapshots.Router != router && id is null && counts.Snapshots == 0)
            ErrorLine.Write($"There are no snapshots under the key prefix '{snapshots.Router.Keys.Prefix}'. Check --snapshot-prefix.");
        return counts;
    }
}
