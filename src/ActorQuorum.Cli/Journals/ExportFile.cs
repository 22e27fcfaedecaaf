using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;

namespace ActorQuorum.Cli.Journals;

/// <summary>Writes all that the actors of a journal would recover.</summary>
internal static class ExportFile
{
    private const int MaxWarnings = 20;

    /// <summary>Exports one id, or all if it is null. It warns of each id that would not recover.</summary>
    public static async Task<(long Events, long Snapshots)> WriteAsync(
        JournalRouter router, SlicedSnapshots snapshots, string? id, Stream stream)
    {
        var export = new JournalExport(router, snapshots);
        var output = new EventOutput(stream, OutputFormat.Json, hasOffsets: true, isExact: true);
        (long Events, long Snapshots) counts = default;
        var isEmpty = true;
        await foreach (var item in id is null ? export.ReadAllAsync(default) : export.ReadIdAsync(id, default))
        {
            output.Write(item);
            isEmpty = false;
            if (item is ExportedEvent) counts.Events++;
            if (item is ExportedSnapshot) counts.Snapshots++;
        }

        if (id is not null && isEmpty)
            throw new CommandFailedException(ExitCode.Failed, $"'{EventOutput.Name(id)}' has no events. Try: aq journal list");
        await stream.FlushAsync();
        foreach (var (name, problem) in export.Problems.OrderBy(pair => pair.Key, StringComparer.Ordinal).Take(MaxWarnings))
            ErrorLine.Write($"The file lacks the state of '{EventOutput.Name(name)}': {problem.TrimEnd('.')}.");
        if (export.Problems.Count > MaxWarnings) ErrorLine.Write($"Ids with such problems: {export.Problems.Count}.");
        if (!export.Problems.IsEmpty && snapshots.Router == router)
            ErrorLine.Write("If the snapshot store has its own key prefix, export again with --snapshot-prefix.");
        return counts;
    }
}
