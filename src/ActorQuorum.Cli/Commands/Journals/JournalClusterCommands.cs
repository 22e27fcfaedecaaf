using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Client;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;

namespace ActorQuorum.Cli.Commands.Journals;

/// <summary>
/// The commands that manage an Akka.Persistence journal that is sharded over several clusters. Persistence IDs are hashed into slices, and
/// a cluster map assigns each slice to a cluster. <c>aq journal clusters</c> lists the clusters, <c>grow</c> adds one, and <c>accept</c>
/// readmits one that was restored, replaced or moved.
/// </summary>
internal static class JournalClusterCommands
{
    private static readonly TimeSpan s_anonymousReadTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan s_warningTime = TimeSpan.FromSeconds(5);

    public static DocumentedCommand BuildClusters()
    {
        var id = new OptionalArgument("id", "Show the clusters of this persistence ID.");
        var command = new DocumentedCommand(
            "clusters", "Lists the journal's clusters and their slices. Exits with 1 if a cluster cannot serve the journal.",
            "aq journal clusters", "aq journal clusters alice") { id };
        return new JournalOptions(OutputFormat.Table) { AcceptsAnyMap = true }.Attach(command, async (parsed, journal) =>
        {
            var clusters = await JournalStatusPoll.RunAsync(journal.Router, journal.Timeout, CancellationToken.None);
            if (parsed.GetValue(id) is { } only)
            {
                var chain = journal.Router.Topology!.GetOwnerHistory(KeyName.Of(only)).Select(client => client.Name).ToList();
                JournalOutput.PrintChain(only, chain, journal.Format);
                clusters.RemoveAll(cluster => !chain.Contains(cluster.Name));
            }
            else
            {
                JournalOutput.Print(clusters, journal.Format);
            }

            RequireServing(clusters);
        });
    }

    public static DocumentedCommand BuildGrow()
    {
        var name = new Argument<string>("name") { Description = "A name for the new cluster." };
        var endpoints = new Argument<string>("endpoints") { Description = "Its client addresses, as the application reaches them." };
        var relieves = new Option<string?>("--relieve")
        {
            Description = "Take all slices of this cluster, for example because it is full [default: some slices of each].",
            HelpName = "NAME",
        };
        var command = new DocumentedCommand(
            "grow", "Adds a running cluster to the journal. The actors can keep running. If the command is interrupted, run it again.",
            "aq journal grow second 10.0.1.1:2391,10.0.1.2:2391,10.0.1.3:2391", "aq journal grow third 10.0.2.1:2391 --relieve first")
        {
            Details =
            [
                "No stored event is moved. Afterwards, queries return offsets as text, with one position for each cluster.",
            ],
        };
        command.Add(name);
        command.Add(endpoints);
        command.Add(relieves);
        var options = new JournalOptions(OutputFormat.Table)
        {
            WarnsIfEmpty = true,
            FindCluster = parsed => parsed.GetRequiredValue(name) == JournalMap.FirstClusterName
                ? null
                : (parsed.GetRequiredValue(name), GetEndpoints(parsed)),
        };
        return options.Attach(command, async (parsed, journal) =>
        {
            var added = parsed.GetRequiredValue(name);
            RequireNewName(journal.Router.Topology?.Map, added, GetEndpoints(parsed));
            await WarnIfLoginRequiredAsync(journal, added);
            var growth = new JournalGrowth(journal.Router) { FirstEndpoints = string.Join(',', journal.Endpoints) };
            var relieved = parsed.GetValue(relieves);
            await growth.AddAsync(added, string.Join(',', GetEndpoints(parsed)), relieved, default);
            var clusters = JournalStatusPoll.Describe(journal.Router.Topology!);
            JournalOutput.Print(clusters, journal.Format);
            if (relieved is not null && !clusters.Exists(cluster => cluster.Name == relieved && cluster.Slices == 0))
                throw new CommandFailedException($"'{added}' was added before, so --relieve has no effect. Add another cluster.");

            ErrorLine.Write("Back up every cluster now, because earlier backups do not include the new cluster.");
        });

        string[] GetEndpoints(ParseResult parsed) => EndpointList.Parse("the new cluster", parsed.GetRequiredValue(endpoints));
    }

    public static DocumentedCommand BuildAccept()
    {
        var name = new Argument<string>("name") { Description = "The cluster's name in the journal." };
        var endpoints = new OptionalArgument("endpoints", "Its new client addresses.");
        var confirmation = new Confirmation();
        var command = new DocumentedCommand(
            "accept", "Lets a restored or replaced cluster serve the journal again. It also records the new endpoints of a moved cluster.",
            "aq journal accept second", "aq journal accept second 10.0.3.1:2391 --yes") { name, endpoints, confirmation.Option };
        var options = new JournalOptions(OutputFormat.Table)
        {
            AcceptsAnyMap = true, FindCluster = parsed => GetEndpoints(parsed) is { } list ? (parsed.GetRequiredValue(name), list) : null,
        };
        return options.Attach(command, async (parsed, journal) =>
        {
            var accepted = parsed.GetRequiredValue(name);
            confirmation.Require(
                parsed, $"The journal will continue without the events that cluster '{accepted}' has lost. "
                + "If that cluster is a replacement, the former cluster must be stopped permanently.");
            var recorded = GetEndpoints(parsed) is { } list ? string.Join(',', list) : null;
            await new JournalGrowth(journal.Router).AcceptAsync(accepted, recorded, CancellationToken.None);
            var clusters = await JournalStatusPoll.RunAsync(journal.Router, journal.Timeout, CancellationToken.None);
            JournalOutput.Print(clusters, journal.Format);
            foreach (var other in clusters.Where(cluster => cluster.Name != accepted && cluster.Problem is not null))
                ErrorLine.Write($"{other.Problem!.Message.TrimEnd('.')}.");
            RequireServing(clusters.FindAll(cluster => cluster.Name == accepted));
        });

        string[]? GetEndpoints(ParseResult parsed) =>
            parsed.GetValue(endpoints) is { } text ? EndpointList.Parse("the cluster", text) : null;
    }

    /// <summary>
    /// Warns, and pauses for Ctrl-C, if the new cluster requires a login or certificates. To find out, it reads from the cluster without
    /// credentials, as an application that has configured none (with <c>ConfigureClient</c>) would. A cluster that is already part of the
    /// journal is not checked.
    /// </summary>
    private static async Task WarnIfLoginRequiredAsync(OpenJournal journal, string name)
    {
        var added = journal.Connection.Connect(name, []);
        if (journal.Router.Topology?.Map?.Find(name) >= 0 || name == JournalMap.FirstClusterName) return;

        // First read from the cluster with the command's credentials, so that an unreachable cluster is not mistaken for one that needs a
        // login.
        var cluster = journal.Router.Open(new(0, name, ""));
        await cluster.ReadAssignmentAsync(CancellationToken.None);
        using var anonymousClient = new QuorumClient(new QuorumClientOptions
        {
            Endpoints = [.. added.Endpoints.Select(endpoint => endpoint.Address)], RequestTimeout = s_anonymousReadTimeout,
        });
        try
        {
            await anonymousClient.Store.GetAsync(journal.Router.Keys.Share.Memory);
        }
        catch (QuorumException)
        {
            var warning = $"Cluster '{name}' needs a login or certificates. Unless an application names it, its actors will fail.";
            ErrorLine.Write($"{warning} Press Ctrl-C within {s_warningTime.TotalSeconds} s to stop.");
            await Task.Delay(s_warningTime);
        }
    }

    private static void RequireServing(List<JournalClusterStatus> clusters)
    {
        if (clusters.Select(cluster => cluster.Problem?.Message).OfType<string>().ToList() is [_, ..] problems)
            throw new CommandFailedException(string.Join(" ", problems.Select(text => $"{text.TrimEnd('.')}.")));
    }

    /// <summary>
    /// Rejects a name that already belongs to another cluster. Rerunning an interrupted <c>grow</c> is allowed, and is recognized by
    /// sharing at least one endpoint with the recorded cluster.
    /// </summary>
    private static void RequireNewName(JournalMap? map, string name, string[] endpoints)
    {
        var index = map?.Find(name) ?? -1;
        var recorded = index >= 0 ? map!.Clusters[index].Endpoints : "";
        if (recorded.Length == 0 || recorded.Split(',').Intersect(endpoints).Any()) return;
        throw CommandFailedException.Usage($"the journal has a cluster '{name}' at {recorded}. Choose another name.");
    }
}
