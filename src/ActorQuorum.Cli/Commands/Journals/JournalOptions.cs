using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Journals;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;

namespace ActorQuorum.Cli.Commands.Journals;

/// <summary>
/// An open connection to an Akka.Persistence journal, together with the options of the <c>aq journal</c> subcommand that uses it.
/// </summary>
/// <param name="Connection">The connection to all clusters of the journal.</param>
/// <param name="Format">The output format.</param>
/// <param name="Timeout">The timeout of each request.</param>
/// <param name="Endpoints">The command's endpoints.</param>
internal sealed record OpenJournal(JournalConnection Connection, OutputFormat Format, TimeSpan Timeout, string[] Endpoints)
{
    private const int ChunkBytes = 256 << 10;

    public JournalRouter Router => Connection.Router;

    /// <summary>The snapshot store, if it has its own key prefix.</summary>
    public JournalConnection? SnapshotConnection { get; init; }

    public MultiClusterSnapshots Snapshots => new(SnapshotConnection?.Router ?? Router, ChunkBytes, _ => Router);

    public MultiClusterBrowser Browser => new(Router);

    /// <summary>
    /// Creates queries that tolerate gaps in the sequence numbers, so that an operator can see and export the remaining events of a
    /// persistence ID that has lost some.
    /// </summary>
    public MultiClusterQueries Query(bool isLive) => new(Router, isLive) { ToleratesHoles = true };
}

/// <summary>
/// The options that the <c>aq journal</c> subcommands share. <see cref="Attach"/> adds them to a command, with an action that connects to
/// the journal, runs the command, and translates errors into exit codes.
/// </summary>
internal sealed class JournalOptions(OutputFormat defaultFormat)
{
    private readonly Option<string?> _prefix = new("--key-prefix")
    {
        Description = $"The key prefix of the journal [default: {PersistenceKeys.DefaultPrefix}].", HelpName = "NAME",
    };

    private readonly Option<string?> _snapshotPrefix = new("--snapshot-prefix")
    {
        Description = "The key prefix of the snapshot store, if it differs from the journal's.", HelpName = "NAME",
    };

    private readonly ClusterOptions _clusters = new();

    /// <summary>Whether the command also works on the snapshot store.</summary>
    public bool HasSnapshots { get; init; }

    /// <summary>Whether the command prints a notice if the journal has no keys.</summary>
    public bool WarnsIfEmpty { get; init; }

    /// <summary>Whether the command fails if the journal has no keys, so that a mistyped key prefix does not look like a success.</summary>
    public bool FailsIfEmpty { get; init; }

    /// <summary>
    /// Whether to use the cluster map (the stored list of the journal's clusters) even if it comes from a cluster that was restored from a
    /// backup. Such a map may still list the original clusters, so a command meant for a copy could change the original. Only <c>aq journal
    /// clusters</c> and <c>aq journal accept</c> set this.
    /// </summary>
    public bool AcceptsAnyMap { get; init; }

    /// <summary>Returns the name and endpoints of an additional cluster that is given in the command's arguments, or null.</summary>
    public Func<ParseResult, (string Name, string[] Endpoints)?>? FindCluster { get; init; }

    public DocumentedCommand Attach(DocumentedCommand command, Func<ParseResult, OpenJournal, Task> run)
    {
        command.Add(_prefix);
        if (HasSnapshots) command.Add(_snapshotPrefix);
        command.Add(_clusters);
        command.WithClient(async (parsed, client) =>
        {
            var keys = GetKeys(parsed, _prefix) ?? new(PersistenceKeys.DefaultPrefix);
            var snapshotKeys = HasSnapshots && GetKeys(parsed, _snapshotPrefix) is { } own && own.Prefix != keys.Prefix ? own : null;
            var clusters = _clusters.GetValue(parsed);
            if (FindCluster?.Invoke(parsed) is var (named, endpoints)) clusters.Endpoints[named] = endpoints;
            var etcd = client.Etcd;
            try
            {
                using var connection = await JournalConnection.OpenAsync(etcd, keys, clusters, AcceptsAnyMap);
                using var snapshots = snapshotKeys is null ? null : await JournalConnection.OpenAsync(etcd, snapshotKeys, clusters, false);
                if (WarnsIfEmpty || FailsIfEmpty) await ReportIfEmptyAsync(new(etcd.Store()), connection.Router.Keys);
                if (HasSnapshots) await OtherPrefixes.WarnOfSnapshotsAsync(etcd.Store(), keys, snapshotKeys);
                var journal = new OpenJournal(connection, client.Format, client.Timeout, client.Options.Endpoints(parsed));
                await run(parsed, journal with { SnapshotConnection = snapshots });
            }
            catch (Exception e) when (e is QuorumException or UnknownOffsetException or InvalidDataException or StaleRouteException)
            {
                var advice = etcd.HasCredentials ? JournalConnection.NoLoginAdvice : EtcdClient.NoUserAdvice;

                // Replace etcd's "user name is empty" error with advice, and keep the cluster's name that precedes it.
                var message = e.Message.Split(EtcdErrors.NoUser) is [var cluster, _] ? cluster + advice : e.Message;
                throw new CommandFailedException(GetExitCode(e), message, e);
            }
        }, defaultFormat);
        return command;
    }

    private static int GetExitCode(Exception error) => error switch
    {
        QuorumException failure when failure.IsTemporary => ExitCode.NoQuorum,
        QuorumException { Error: QuorumError.OutcomeUnknown } => ExitCode.OutcomeUnknown,
        _ => ExitCode.Failed,
    };

    private async Task ReportIfEmptyAsync(StoreReader reader, PersistenceKeys keys)
    {
        if (await reader.FindFirstAsync(keys.All, CancellationToken.None) is not null) return;
        List<string> others = [];
        try
        {
            others = await JournalBrowser.ListJournalsAsync(reader).Take(20).ToListAsync();
        }
        catch (QuorumException)
        {
            // The user may lack permission to list the other journals.
        }

        var advice = others.Count == 0 ? "" : $" Pass --key-prefix to choose another one: {string.Join(", ", others)}.";
        var note = $"The journal '{keys.Prefix}' is empty.{advice}";
        if (FailsIfEmpty) throw new CommandFailedException(note);
        ErrorLine.Write(note);
    }

    private static PersistenceKeys? GetKeys(ParseResult parsed, Option<string?> option) => parsed.GetValue(option) switch
    {
        null => null,
        var prefix when PersistenceKeys.IsName(prefix) => new(prefix),
        _ => throw CommandFailedException.Usage($"{option.Name}: {PersistenceKeys.NameRule}."),
    };
}
