using System.CommandLine;
using System.Globalization;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Journals;
using ActorQuorum.Cli.Output;
using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using Command = System.CommandLine.Command;

namespace ActorQuorum.Cli.Commands.Journals;

/// <summary>
/// Builds <c>aq journal</c>, which inspects and manages the Akka.Persistence journal. The read-only subcommands <c>list</c>, <c>show</c>,
/// <c>sizes</c> and <c>export</c> are implemented here.
/// </summary>
internal static class JournalCommand
{
    public static Command Build() => new DocumentedCommand(
        "journal", "Inspects and manages the Akka.Persistence journal. Its commands also cover projections, backups and extra clusters.",
        "aq journal list", "aq journal show alice", "aq journal sizes")
    {
        BuildList(), BuildShow(), BuildSizes(), BuildExport(), JournalRepairCommands.BuildImport(), JournalRepairCommands.BuildErase(),
        JournalClusterCommands.BuildClusters(), JournalClusterCommands.BuildGrow(), JournalClusterCommands.BuildAccept(),
        JournalBackupCommands.BuildBackup(), JournalBackupCommands.BuildRestore(), new JournalProjectionCommand().Build(),
    };

    private static DocumentedCommand BuildList() => WithAction(
        new("list", "Lists the persistence IDs that have stored events.", "aq journal list", "aq journal list -o table"),
        OutputFormat.Simple,
        async (_, journal) =>
        {
            await foreach (var page in journal.Query(isLive: false).PersistenceIdsAsync())
            {
                if (journal.Format == OutputFormat.Simple)
                {
                    foreach (var id in page) Console.WriteLine(TerminalText.Escape(id));
                    continue;
                }

                foreach (var id in await Task.WhenAll(page.Select(journal.Browser.SummarizeAsync))) JournalOutput.Print(id, journal.Format);
            }
        });

    private static DocumentedCommand BuildShow()
    {
        var follow = new Option<bool>("--follow", "-f") { Description = "Keep printing new events, until Ctrl-C." };
        var command = new DocumentedCommand(
            "show", "Prints the events of a persistence ID, a tag or the whole journal.",
            "aq journal show alice", "aq journal show --tag deposits --last 10 --follow", "aq journal show -o json");
        var selection = new EventSelection(command);
        command.Add(follow);
        return WithAction(command, OutputFormat.Simple, async (parsed, journal) =>
        {
            await using var output = new BufferedStream(Console.OpenStandardOutput());
            await selection.WriteAsync(parsed, journal, output, isLive: parsed.GetValue(follow), isExact: false);
        });
    }

    private static DocumentedCommand BuildExport()
    {
        var file = new Argument<string>("file") { Description = "The file to create. It must not exist yet." };
        var eventsOnly = new Option<bool>("--events-only") { Description = "Export only events, without snapshots or delete markers." };
        var command = new DocumentedCommand(
            "export", "Exports events and snapshots to a JSON Lines file. The file contains the exact bytes of each payload.",
            "aq journal export events.jsonl", "aq journal export alice.jsonl alice")
        {
            Details = ["With --tag, --after or --last, the file contains only events."],
        };
        command.Add(file);
        var selection = new EventSelection(command);
        command.Add(eventsOnly);
        var options = new JournalOptions(OutputFormat.Simple) { WarnsIfEmpty = true, HasSnapshots = true };
        return options.Attach(command, async (parsed, open) =>
        {
            var path = parsed.GetRequiredValue(file);
            NewFile.Check(path);
            (long Events, long Snapshots) counts = default;
            try
            {
                using var output = new AtomicFile(path, $"{path}.{Environment.ProcessId}.part");
                var stream = new BufferedStream(output.Stream);
                if (parsed.GetValue(eventsOnly) || !selection.IsUnfiltered(parsed))
                    counts.Events = await selection.WriteAsync(parsed, open, stream, isLive: false, isExact: true);
                else counts = await ExportFile.WriteAsync(open.Router, open.Snapshots, selection.GetId(parsed), stream);
                output.Commit(replaces: false);
            }
            catch (Exception e) when (e.IsIOError)
            {
                throw new CommandFailedException($"cannot write {path}: {e.Message}", e);
            }

            JournalOutput.PrintExport(path, counts.Events, counts.Snapshots, open.Format);
        });
    }

    private static DocumentedCommand BuildSizes()
    {
        var id = IdArgument();
        var command = new DocumentedCommand(
            "sizes", "Shows how much data a journal or a persistence ID stores. It reads every key and value to add them up.",
            "aq journal sizes", "aq journal sizes alice") { id };
        return WithAction(command, OutputFormat.Table, async (parsed, journal) =>
        {
            // Each letter is the key segment under which that kind of data is stored. Only the first two kinds are stored per persistence
            // ID.
            (char Kind, string Name)[] parts = [('e', "events"), ('s', "snapshots"), ('a', "index keys"), ('t', "tag keys"), ('n', "ids")];
            var persistenceId = parsed.GetValue(id);
            var rows = new List<(string Name, long Count, long Bytes)>();
            if (persistenceId is not null && await journal.Browser.SummarizeAsync(persistenceId) is { Highest: 0, Snapshots: 0 })
            {
                throw new CommandFailedException(
                    $"'{TerminalText.Escape(persistenceId)}' has no events and no snapshots. Try: aq journal list");
            }

            foreach (var (kind, name) in persistenceId is null ? parts : parts[..2])
            {
                var (count, bytes) = await journal.Browser.MeasureAsync(kind, persistenceId is null ? default : KeyName.Of(persistenceId));
                rows.Add((name, count, bytes));
            }

            JournalOutput.Print(rows, journal.Format);
        });
    }

    private static OptionalArgument IdArgument() => new("id", "A persistence ID.");

    private static DocumentedCommand WithAction(DocumentedCommand command, OutputFormat format, Func<ParseResult, OpenJournal, Task> run) =>
        new JournalOptions(format) { WarnsIfEmpty = true }.Attach(command, run);

    /// <summary>The options with which <c>show</c> and <c>export</c> select events, and the query that they translate to.</summary>
    private sealed class EventSelection
    {
        private readonly OptionalArgument _id = IdArgument();
        private readonly Option<string?> _tag = new("--tag") { Description = "Only the events with this tag." };
        private readonly Option<int?> _last = new("--last") { Description = "Begin with the last N events.", HelpName = "N" };

        private readonly Option<string?> _after = new("--after")
        {
            Description = "Begin after this offset or, with a persistence ID, after this sequence number.", HelpName = "N",
        };

        public EventSelection(Command command)
        {
            command.Add(_id);
            foreach (var option in (Option[])[_tag, _after, _last]) command.Add(option);
        }

        public string? GetId(ParseResult parsed) => parsed.GetValue(_id);

        /// <summary>Whether all events of a persistence ID or of the journal are selected, without a filter.</summary>
        public bool IsUnfiltered(ParseResult parsed) =>
            parsed.GetValue(_tag) is null && parsed.GetValue(_after) is null && parsed.GetValue(_last) is null;

        /// <summary>
        /// Writes the selected events and returns their number. <paramref name="isLive"/> keeps following new events, and
        /// <paramref name="isExact"/> writes the lossless export format.
        /// </summary>
        public async Task<long> WriteAsync(ParseResult parsed, OpenJournal journal, Stream stream, bool isLive, bool isExact)
        {
            var id = parsed.GetValue(_id);
            var tag = parsed.GetValue(_tag);
            var start = parsed.GetValue(_after);
            var last = parsed.GetValue(_last);
            long? after = long.TryParse(start, CultureInfo.InvariantCulture, out var number) ? number : null;
            var position = after is null && start is not null ? JournalPosition.Parse(start) : JournalPosition.After(after ?? 0);
            var usageError = id is not null && tag is not null ? "Pass a persistence ID or --tag, but not both."
                : start is not null && last is not null ? "Pass --after or --last, but not both."
                : after < 0 || last < 0 ? "--after and --last cannot be negative."
                : position is null || (id is not null && start is not null && after is null)
                    ? "--after needs an offset that this command has printed, or a sequence number if you pass a persistence ID."
                : null;
            if (usageError is not null) throw CommandFailedException.Usage(usageError);
            var highest = id is null ? 0 : (await journal.Browser.SummarizeAsync(id)).Highest;
            if (id is not null && highest == 0 && !isLive)
                throw new CommandFailedException($"'{TerminalText.Escape(id)}' has no events. Try: aq journal list");

            // For a persistence ID, translate --last into the sequence number to start after.
            after ??= highest - last;
            var queries = journal.Query(isLive);
            var count = 0L;
            var output = new EventOutput(stream, isExact ? OutputFormat.Json : journal.Format, hasOffsets: id is null, isExact);
            var pages = id is not null ? queries.ByPersistenceIdAsync(id, Math.Min(after ?? 0, long.MaxValue - 1) + 1, long.MaxValue)
                : last is { } wanted ? queries.FromEndAsync(tag, wanted)
                : (queries with { Slices = position!.Slices }).ByTagAsync(tag, position);
            await foreach (var page in pages)
            {
                foreach (var found in page)
                {
                    output.Write(found);
                    count++;
                }

                await stream.FlushAsync();
            }

            if (isExact && after is null && count < highest)
            {
                ErrorLine.Write(
                    $"The file has only {count} of the events 1 to {highest}, and no snapshots. The others are deleted or lost. "
                    + "If you erase the persistence ID and import this file, its actor recovers without them.");
            }

            return count;
        }
    }
}
