using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Journals;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;

namespace ActorQuorum.Cli.Commands.Data;

/// <summary><c>journal</c>: reads the events of Akka.Persistence. It changes nothing.</summary>
internal static class JournalCommand
{
    private const string DefaultPrefix = "actorquorum";

    public static Command Build() => new DocumentedCommand(
        "journal", "Shows the events of Akka.Persistence.", "aq journal list", "aq journal show alice", "aq journal sizes")
    {
        BuildList(), BuildShow(), BuildSizes(), BuildExport(),
    };

    private static DocumentedCommand BuildList() => WithAction(
        new("list", "Lists the persistence ids that have stored events.", "aq journal list", "aq journal list -o table"),
        OutputFormat.Simple,
        async (_, journal) =>
        {
            await foreach (var page in journal.Query(isLive: false).PersistenceIdsAsync())
            {
                if (journal.Format == OutputFormat.Simple)
                {
                    foreach (var id in page) Console.WriteLine(EventOutput.Name(id));
                    continue;
                }

                foreach (var id in await Task.WhenAll(page.Select(journal.Browser.SummarizeAsync))) JournalOutput.Print(id, journal.Format);
            }
        });

    private static DocumentedCommand BuildShow()
    {
        var follow = new Option<bool>("--follow", "-f") { Description = "Keep printing new events, until Ctrl-C." };
        var command = new DocumentedCommand(
            "show", "Prints the events of a persistence id, of a tag, or of the whole journal.",
            "aq journal show alice", "aq journal show --tag deposits --last 10 --follow", "aq journal show -o json");
        var selection = new Selection(command);
        command.Add(follow);
        return WithAction(command, OutputFormat.Simple, async (parsed, journal) =>
        {
            await using var output = new BufferedStream(Console.OpenStandardOutput());
            await selection.WriteAsync(parsed, journal, output, isLive: parsed.GetValue(follow), isExact: false);
        });
    }

    private static DocumentedCommand BuildExport()
    {
        var file = new Argument<string>("file") { Description = "The new file." };
        var command = new DocumentedCommand(
            "export", "Writes events to a file as JSON lines, with the exact bytes of their payloads. It leaves out snapshots.",
            "aq journal export events.jsonl", "aq journal export alice.jsonl alice") { file };
        var selection = new Selection(command);
        return WithAction(command, OutputFormat.Simple, async (parsed, journal) =>
        {
            var (path, count) = (parsed.GetRequiredValue(file), 0L);
            NewFile.Check(path);
            try
            {
                using var output = new WholeFile(path, $"{path}.{Environment.ProcessId}.part");
                count = await selection.WriteAsync(parsed, journal, new BufferedStream(output.Stream), isLive: false, isExact: true);
                output.Commit(replaces: false);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new CommandFailedException(ExitCode.Failed, $"cannot write {path}: {e.Message}", e);
            }

            if (journal.Format == OutputFormat.Json) JsonOutput.Print(json => json.WriteObject(() => json.WriteNumber("events", count)));
            else Console.WriteLine($"Events exported to {path}: {count}");
        });
    }

    private static DocumentedCommand BuildSizes()
    {
        var id = IdArgument();
        var command = new DocumentedCommand(
            "sizes", "Adds up the keys and values of a journal or a persistence id. It reads all of them.",
            "aq journal sizes", "aq journal sizes alice") { id };
        return WithAction(command, OutputFormat.Table, async (parsed, journal) =>
        {
            (char Kind, string Name)[] parts = [('e', "events"), ('s', "snapshots"), ('a', "index keys"), ('t', "tag keys"), ('n', "ids")];
            var (only, rows) = (parsed.GetValue(id), new List<(string Name, long Count, long Bytes)>());
            if (only is not null && await journal.Browser.SummarizeAsync(only) is { Highest: 0, Snapshots: 0 })
            {
                throw new CommandFailedException(
                    ExitCode.Failed, $"'{EventOutput.Name(only)}' has no events and no snapshots. Try: aq journal list");
            }

            foreach (var (kind, name) in only is null ? parts : parts[..2])
            {
                var (count, bytes) = await journal.Browser.MeasureAsync(kind, only is null ? default : KeyName.Of(only));
                rows.Add((name, count, bytes));
            }

            JournalOutput.Print(rows, journal.Format);
        });
    }

    private static Argument<string?> IdArgument() => new("id") { Description = "A persistence id.", Arity = ArgumentArity.ZeroOrOne };

    private static DocumentedCommand WithAction(DocumentedCommand command, OutputFormat format, Func<ParseResult, Journal, Task> run)
    {
        var client = new ClientOptions(format);
        var prefix = new Option<string?>("--key-prefix") { Description = $"The journal [default: {DefaultPrefix}].", HelpName = "NAME" };
        command.Add(prefix);
        client.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var name = parsed.GetValue(prefix) ?? DefaultPrefix;
            if (!PersistenceKeys.IsName(name))
                throw new CommandFailedException(ExitCode.Usage, $"--key-prefix: {PersistenceKeys.NameRule}.");
            using var etcd = client.Connect(parsed);
            var journal = new Journal(new RequestQueue().Open(etcd.Store(), isUrgent: false), new(name), client.Format(parsed));
            try
            {
                var isEmpty = await journal.Reader.FindFirstAsync(journal.Keys.All, cancellationToken) is null;
                if (isEmpty) ErrorLine.Write($"The journal '{name}' is empty.{await NameOthersAsync(journal.Reader)}");
                await run(parsed, journal);
                return ExitCode.Ok;
            }
            catch (Exception e) when (e is QuorumException or UnknownOffsetException or InvalidDataException)
            {
                var code = e is QuorumException failure && StoreReader.IsTemporary(failure) ? ExitCode.NoQuorum : ExitCode.Failed;
                throw new CommandFailedException(code, e.Message == EtcdClient.NoUserMessage ? EtcdClient.NoUserAdvice : e.Message, e);
            }
        });
        return command;
    }

    private static async Task<string> NameOthersAsync(StoreReader reader)
    {
        try
        {
            var others = await JournalBrowser.ListJournalsAsync(reader).Take(20).ToListAsync();
            return others.Count == 0 ? "" : $" Pass --key-prefix to choose another one: {string.Join(", ", others)}.";
        }
        catch (QuorumException)
        {
            // The user may read only this journal.
            return "";
        }
    }

    private sealed record Journal(QuorumStore Store, PersistenceKeys Keys, OutputFormat Format)
    {
        public StoreReader Reader => new(Store);

        public JournalBrowser Browser => new(Reader, Keys);

        public JournalQueries Query(bool isLive) => new(Store, Keys, isLive);
    }

    /// <summary>The options that choose events.</summary>
    private sealed class Selection
    {
        private readonly Argument<string?> _id = IdArgument();
        private readonly Option<string?> _tag = new("--tag") { Description = "Only the events with this tag." };
        private readonly Option<int?> _last = new("--last") { Description = "Begin with the last N events.", HelpName = "N" };

        private readonly Option<long?> _after = new("--after")
        {
            Description = "Begin after this offset, or after this sequence number of the id.", HelpName = "N",
        };

        public Selection(Command command)
        {
            command.Add(_id);
            foreach (var option in (Option[])[_tag, _after, _last]) command.Add(option);
        }

        public async Task<long> WriteAsync(ParseResult parsed, Journal journal, Stream stream, bool isLive, bool isExact)
        {
            var (id, tag, after, last) = (parsed.GetValue(_id), parsed.GetValue(_tag), parsed.GetValue(_after), parsed.GetValue(_last));
            var mistake = id is not null && tag is not null ? "Pass an id or --tag, but not both."
                : after is not null && last is not null ? "Pass --after or --last, but not both."
                : after < 0 || last < 0 ? "--after and --last cannot be negative."
                : null;
            if (mistake is not null) throw new CommandFailedException(ExitCode.Usage, mistake);
            if (id is not null && (await journal.Browser.SummarizeAsync(id)).Highest is var highest)
            {
                if (highest == 0 && !isLive)
                    throw new CommandFailedException(ExitCode.Failed, $"'{EventOutput.Name(id)}' has no events. Try: aq journal list");
                after ??= highest - last;
            }

            var (queries, count) = (journal.Query(isLive), 0L);
            var output = new EventOutput(stream, isExact ? OutputFormat.Json : journal.Format, hasOffsets: id is null, isExact);
            var pages = id is not null ? queries.ByPersistenceIdAsync(id, Math.Min(after ?? 0, long.MaxValue - 1) + 1, long.MaxValue)
                : last is { } wanted ? queries.FromEndAsync(tag, wanted)
                : queries.ByTagAsync(tag, after ?? 0);
            await foreach (var page in pages)
            {
                foreach (var found in page)
                {
                    output.Write(found);
                    count++;
                }

                await stream.FlushAsync();
            }

            return count;
        }
    }
}
