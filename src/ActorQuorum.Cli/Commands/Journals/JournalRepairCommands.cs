using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Journals;
using ActorQuorum.Cli.Output;
using ActorQuorum.Journals.Slicing;

namespace ActorQuorum.Cli.Commands.Journals;

/// <summary><c>journal erase</c> and <c>import</c>: the commands that change events.</summary>
internal static class JournalRepairCommands
{
    public static DocumentedCommand BuildErase()
    {
        var id = new Argument<string>("id") { Description = "The persistence id. Stop its actor first." };
        var waits = new Option<bool>("--wait")
        {
            Description = "Wait until the bytes have left the files of every member. Each member rewrites all its files for that.",
        };
        var confirmation = new Confirmation();
        var command = new DocumentedCommand(
            "erase", "Removes a persistence id with its events, snapshots and index entries. After an interruption, run it again.",
            "aq journal erase alice", "aq journal erase alice --wait --yes") { id, waits, confirmation.Option };
        return new JournalOptions(OutputFormat.Simple) { RefusesEmptyJournal = true }.Attach(command, async (parsed, journal) =>
        {
            var persistenceId = parsed.GetRequiredValue(id);
            confirmation.Require(parsed, $"This removes all events and snapshots of '{EventOutput.Name(persistenceId)}' for good.");
            var eraser = new IdEraser(journal.Router, persistenceId)
            {
                OnWaiting = (cluster, members) => ErrorLine.Write(
                    $"Waiting for {string.Join(", ", members)} of cluster '{cluster}'. A member that is down must return, or be removed."),
            };
            JournalOutput.Print(persistenceId, await eraser.EraseAsync(parsed.GetValue(waits), CancellationToken.None), journal.Format);
        });
    }

    public static DocumentedCommand BuildImport()
    {
        var file = new Argument<string>("file") { Description = "A file from `aq journal export`." };
        var command = new DocumentedCommand(
            "import", "Stores the events of an export that the journal lacks. They get new offsets. After an interruption, run it again.",
            "aq journal import events.jsonl", "aq journal import events.jsonl --key-prefix copy") { file };
        return new JournalOptions(OutputFormat.Simple).Attach(command, async (parsed, journal) =>
        {
            var import = new JournalImport(journal.Router, parsed.GetRequiredValue(file));
            await import.RunAsync();
            if (import.IncompleteIds.Count > 0)
            {
                ErrorLine.Write(
                    $"Ids with missing sequence numbers: {import.IncompleteIds.Count}, such as "
                    + $"'{EventOutput.Name(import.IncompleteIds.First())}'. An actor needs a snapshot in place of deleted events.");
            }

            if (journal.Format != OutputFormat.Json)
            {
                Console.WriteLine($"Events imported: {import.Imported}. Stored or deleted before: {import.Skipped}.");
                return;
            }

            JsonOutput.Print(json => json.WriteObject(() =>
            {
                json.WriteNumber("events", import.Imported);
                json.WriteNumber("skipped", import.Skipped);
                json.WriteNumber("incomplete_ids", import.IncompleteIds.Count);
            }));
        });
    }
}
