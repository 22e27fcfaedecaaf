using System.CommandLine;
using System.Text.Json.Nodes;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Journals;
using ActorQuorum.Cli.Output;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;

namespace ActorQuorum.Cli.Commands.Journals;

/// <summary>
/// <c>aq journal erase</c> and <c>aq journal import</c>, the commands that modify the stored events of the Akka.Persistence journal. To
/// repair a persistence ID, an operator exports it, edits the file, erases the ID, and imports the file.
/// </summary>
internal static class JournalRepairCommands
{
    public static DocumentedCommand BuildErase()
    {
        var id = new Argument<string>("id") { Description = "The persistence ID. Stop its actor first." };
        var waits = new Option<bool>("--wait")
        {
            Description = "Wait until the data is physically removed from every member. This makes each member rewrite all its files.",
        };
        var exported = new Option<string>("--exported")
        {
            Description = "For a repair: the unedited export of the ID. Nothing is erased if the ID has data that this file lacks. "
                + "The ID then cannot recover until it is imported, or erased without this option.",
            HelpName = "file",
        };
        var confirmation = new Confirmation();
        var command = new DocumentedCommand(
            "erase",
            "Permanently removes a persistence ID and all its data. That includes its events, snapshots and index entries. "
            + "If the command is interrupted, run it again.",
            "aq journal erase alice", "aq journal erase alice --wait --yes") { id, waits, exported, confirmation.Option };
        var options = new JournalOptions(OutputFormat.Simple) { FailsIfEmpty = true, HasSnapshots = true };
        return options.Attach(command, async (parsed, journal) =>
        {
            var persistenceId = parsed.GetRequiredValue(id);
            await ProjectionOutput.WarnOfRetainedEventsAsync(journal.Router, persistenceId);
            confirmation.Require(parsed, $"This permanently removes all events and snapshots of '{TerminalText.Escape(persistenceId)}'.");
            var path = parsed.GetValue(exported);

            // The eraser compares again. This first comparison rejects a wrong file before any projection is waited for or changed.
            if (path is not null) await RequireExportedAsync(journal, persistenceId, path);
            var eraser = new IdEraser(journal.Router, persistenceId)
            {
                RequireExportedAsync = path is null ? null : () => RequireExportedAsync(journal, persistenceId, path),
                Snapshots = journal.SnapshotConnection?.Router,
                OnWaiting = (cluster, members) => ErrorLine.Write(
                    $"Waiting for {string.Join(", ", members)} of cluster '{cluster}'. If one is down, start it or remove it."),
            };
            var erased = await eraser.EraseAsync(parsed.GetValue(waits), CancellationToken.None);
            JournalOutput.Print(persistenceId, erased, journal.Format);
            if (path is not null) ErrorLine.Write("The persistence ID cannot recover until you import it, or erase it without --exported.");
            if (erased.Snapshots == 0)
                ErrorLine.Write("The persistence ID had no snapshots here. If another plugin stores them, delete them there too.");
        });
    }

    public static DocumentedCommand BuildImport()
    {
        var file = new Argument<string>("file") { Description = "A file from `aq journal export`." };
        var projections = new Option<string?>("--projections")
        {
            Description = "Required if a projection has read the journal, except for a repair: 'deliver' if the events are new to its "
                + "read model, or 'stop' if that may contain them.",
            HelpName = "deliver|stop",
        }.AcceptOnlyFromAmong("deliver", "stop");
        var command = new DocumentedCommand(
            "import",
            "Imports events and snapshots from an export file. Events that the journal already has are skipped, and the others get "
            + "new offsets. If the command is interrupted, run it again.",
            "aq journal import events.jsonl", "aq journal import events.jsonl --key-prefix copy",
            "aq journal import events.jsonl --projections deliver") { file, projections };
        return new JournalOptions(OutputFormat.Simple) { HasSnapshots = true }.Attach(command, async (parsed, journal) =>
        {
            var choice = Enum.Parse<ProjectionsOnImport>(parsed.GetValue(projections) ?? "reject", ignoreCase: true);
            var import = await ImportAsync(journal, parsed.GetRequiredValue(file), choice);
            if (import.EditedIds.FirstOrDefault() is { } edited)
            {
                ErrorLine.Write(
                    $"IDs with edited events: {import.EditedIds.Count()}, such as '{edited}'. A snapshot would hide the "
                    + "edits, so their snapshots were not imported, except a snapshot that replaces deleted events. "
                    + "That snapshot still hides the edits up to its sequence number.");
            }

            foreach (var name in import.Projections.Stopped)
                ErrorLine.Write($"The projection '{name}' has stopped: it may have handled these events. See `aq journal projections`.");
            foreach (var name in import.Projections.Incomplete)
                ErrorLine.Write($"The projection '{name}' lacks the deleted events of these IDs. See `aq journal projections`.");
            if (import.IncompleteIds.Count > 0)
            {
                ErrorLine.Write(
                    $"IDs with missing sequence numbers: {import.IncompleteIds.Count}, such as "
                    + $"'{TerminalText.Escape(import.IncompleteIds[0])}'. An actor needs a snapshot in place of deleted events.");
            }

            if (journal.Format != OutputFormat.Json)
            {
                Console.WriteLine($"Events imported: {import.Imported}. Stored or deleted before: {import.Skipped}.");
                if (import.Snapshots > 0) Console.WriteLine($"Snapshots imported: {import.Snapshots}.");
                return;
            }

            JsonOutput.Print(new JsonObject
            {
                ["events"] = import.Imported,
                ["skipped"] = import.Skipped,
                ["incomplete_ids"] = import.IncompleteIds.Count,
                ["snapshots"] = import.Snapshots,
            });
        });
    }

    /// <summary>Fails if the persistence ID has data that the export file lacks, because erasing the ID would lose that data.</summary>
    private static async Task RequireExportedAsync(OpenJournal journal, string persistenceId, string path)
    {
        var missing = await ExportComparison.FindMissingAsync(
            journal.Router, journal.Snapshots, persistenceId, EventFile.Read(path), CancellationToken.None);
        if (missing is null) return;
        throw CommandFailedException.Usage(
            $"{path} lacks {missing} of '{persistenceId}', so nothing was erased. Stop its actor, and export the ID to "
            + "another file. Copy the new lines into the file that you will import, and pass the new, unedited export to --exported.");
    }

    private static async Task<JournalImport> ImportAsync(OpenJournal journal, string path, ProjectionsOnImport choice)
    {
        var import = new JournalImport(journal.Router, journal.Snapshots, () => EventFile.Read(path)) { Source = path, Choice = choice };
        try
        {
            await import.RunAsync(CancellationToken.None);
            return import;
        }
        catch (InvalidLineException e)
        {
            var subject = e.Item is ExportedEvent exported ? $"event {exported.Event.SequenceNr} of " : "";
            throw EventFile.Invalid(path, e.Item.Line, $"{subject}'{TerminalText.Escape(e.Item.PersistenceId)}' {e.Message}");
        }
    }
}
