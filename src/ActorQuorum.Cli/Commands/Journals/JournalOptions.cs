using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Journals;
using ActorQuorum.Cli.Output;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Cli.Commands.Journals;

/// <summary>The journal and the settings of one command.</summary>
/// <param name="Connection">All its clusters.</param>
/// <param name="Format">The output format.</param>
/// <param name="Timeout">The limit for each request.</param>
/// <param name="Endpoints">The command's endpoints.</param>
internal sealed record OpenJournal(JournalConnection Connection, OutputFormat Format, TimeSpan Timeout, string[] Endpoints)
{
    public JournalRouter Router => Connection.Router;
}

/// <summary>The options that all journal commands have. It connects to the journal, and turns its errors into exit codes.</summary>
internal sealed class JournalOptions(OutputFormat defaultFormat)
{
    private readonly ClientOptions _client = new(defaultFormat);

    private readonly Option<string?> _prefix = new("--key-prefix")
    {
        Description = $"The journal [default: {PersistenceKeys.DefaultPrefix}].", HelpName = "NAME",
    };

    private readonly Option<string[]> _clusters = new("--cluster")
    {
        Description = "Reach a cluster of the journal at other endpoints than the recorded ones. You can repeat this option.",
        HelpName = "NAME=HOST:PORT,...",
    };

    /// <summary>Whether the command says so if the journal has no keys.</summary>
    public bool NotesEmptyJournal { get; init; }

    /// <summary>Whether it fails instead. A mistyped prefix must not pass for a success.</summary>
    public bool RefusesEmptyJournal { get; init; }

    /// <inheritdoc cref="JournalRouter.ToleratesEmptyFirst"/>
    public bool IsTolerant { get; init; }

    /// <summary>Returns a further cluster that the command's arguments name, or null.</summary>
    public Func<ParseResult, (string Name, string[] Endpoints)?>? FindCluster { get; init; }

    public static string[] ParseEndpoints(string source, string text) =>
        EndpointList.Parse(source, text, error => throw new CommandFailedException(ExitCode.Usage, error));

    public DocumentedCommand Attach(DocumentedCommand command, Func<ParseResult, OpenJournal, Task> run)
    {
        command.Add(_prefix);
        command.Add(_clusters);
        _client.AddTo(command);
        command.SetAction(async (parsed, _) =>
        {
            var prefix = parsed.GetValue(_prefix) ?? PersistenceKeys.DefaultPrefix;
            if (!PersistenceKeys.IsName(prefix))
                throw new CommandFailedException(ExitCode.Usage, $"--key-prefix: {PersistenceKeys.NameRule}.");
            var clusters = GetClusters(parsed);
            using var etcd = _client.Connect(parsed);
            try
            {
                using var connection = await JournalConnection.OpenAsync(etcd, new(prefix), clusters, IsTolerant);
                if (NotesEmptyJournal || RefusesEmptyJournal) await NoteIfEmptyAsync(new(etcd.Store()), connection.Router.Keys);
                await run(parsed, new(connection, _client.Format(parsed), _client.Timeout(parsed), _client.Endpoints(parsed)));
                return ExitCode.Ok;
            }
            catch (Exception e) when (e is QuorumException or UnknownOffsetException or InvalidDataException)
            {
                var message = e.Message.Split(EtcdClient.NoUserMessage) is [var cluster, _] ? cluster + EtcdClient.NoUserAdvice : e.Message;
                throw new CommandFailedException(GetExitCode(e), message, e);
            }
        });
        return command;
    }

    private static int GetExitCode(Exception error) => error switch
    {
        QuorumException failure when failure.IsTemporary => ExitCode.NoQuorum,
        QuorumException { Error: QuorumError.OutcomeUnknown } => ExitCode.OutcomeUnknown,
        _ => ExitCode.Failed,
    };

    private async Task NoteIfEmptyAsync(StoreReader reader, PersistenceKeys keys)
    {
        if (await reader.FindFirstAsync(keys.All, CancellationToken.None) is not null) return;
        List<string> others = [];
        try
        {
            others = await JournalBrowser.ListJournalsAsync(reader).Take(20).ToListAsync();
        }
        catch (QuorumException)
        {
            // The user may read only this journal.
        }

        var advice = others.Count == 0 ? "" : $" Pass --key-prefix to choose another one: {string.Join(", ", others)}.";
        var note = $"The journal '{keys.Prefix}' is empty.{advice}";
        if (RefusesEmptyJournal) throw new CommandFailedException(ExitCode.Failed, note);
        ErrorLine.Write(note);
    }

    private Dictionary<string, string[]> GetClusters(ParseResult parsed)
    {
        Dictionary<string, string[]> clusters = [];
        foreach (var text in parsed.GetValue(_clusters) ?? [])
        {
            if (text.Split('=', 2) is not [var name, var list] || !PersistenceKeys.IsName(name))
                throw new CommandFailedException(ExitCode.Usage, "--cluster needs a name and endpoints, such as second=10.0.1.1:2391.");
            clusters[name] = ParseEndpoints("--cluster", list);
        }

        if (FindCluster?.Invoke(parsed) is var (named, endpoints)) clusters[named] = endpoints;
        return clusters;
    }
}
