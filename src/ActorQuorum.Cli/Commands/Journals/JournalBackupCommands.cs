using System.CommandLine;
using System.Text.Json.Nodes;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Journals;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Cli.Output;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Cli.Commands.Journals;

/// <summary>
/// <c>aq journal backup</c> and <c>aq journal restore</c>. An Akka.Persistence journal can be sharded over several clusters, so these
/// commands handle all of them together. A backup is a folder with one snapshot file per cluster and a <see cref="BackupIndex"/>.
/// </summary>
internal static class JournalBackupCommands
{
    public static DocumentedCommand BuildBackup()
    {
        var folder = new Argument<string>("folder") { Description = "The folder to create. It must not exist yet." };
        var command = new DocumentedCommand(
            "backup", "Backs up every cluster of the journal into a folder. Each backup is verified, and the actors can keep running.",
            "aq journal backup monday")
        {
            folder,
        };
        var options = new JournalOptions(OutputFormat.Simple) { FailsIfEmpty = true, HasSnapshots = true };
        return options.Attach(command, (parsed, journal) => BackUpAsync(journal, parsed.GetRequiredValue(folder)));
    }

    public static DocumentedCommand BuildRestore()
    {
        var folder = new Argument<string>("folder") { Description = "A folder from `aq journal backup`." };
        var nodes = new Argument<string[]>("nodes")
        {
            Description = "CLUSTER=FILE for each cluster to restore here: the configuration of its first node. "
                + "If the nodes share that file, write CLUSTER/NODE=FILE.",
            Arity = ArgumentArity.OneOrMore,
        };
        var intent = new RestoreIntentOptions("--copy", "Restore forks for a drill, and reject the original's addresses.");
        var clusters = new ClusterOptions();
        clusters.Clusters.Description = "The new endpoints of a cluster. You can repeat this option.";
        var command = new DocumentedCommand(
            "restore",
            "Restores the clusters of a journal from a backup folder. It creates a data directory for each cluster, and the restored "
            + "clusters form a new journal that is separate from the original.",
            "aq journal restore monday first=first.conf second=second.conf --copy",
            "aq journal restore monday second/n1=second.conf --cluster first=10.1.0.1:2391 --cluster second=10.1.1.1:2391")
        {
            Details =
            [
                "If you restore all clusters in one command, their endpoints are taken from the configuration files. Otherwise the "
                + "endpoints recorded in the backup are used; to change them, pass the same --cluster options on every machine.",
            ],
        };
        command.Add(folder);
        command.Add(nodes);
        command.Add(clusters.Clusters);
        command.Add(intent);
        command.SetAction((parsed, _) => RestoreAsync(
            parsed.GetRequiredValue(folder), parsed.GetRequiredValue(nodes), clusters.GetValue(parsed).Endpoints, intent,
            intent.GetValue(parsed)));
        return command;
    }

    /// <summary>
    /// Backs up the clusters one after another while actors keep writing, and fails if the journal's set of clusters changes meanwhile.
    /// Other journals on the same clusters are listed in the backup too, if it covers them completely.
    /// </summary>
    /// <remarks>
    /// The oldest cluster is saved first. An actor may save a snapshot in its current cluster and then delete its events from an older one,
    /// and the opposite order could capture that deletion without the snapshot.
    /// </remarks>
    private static async Task BackUpAsync(OpenJournal journal, string folder)
    {
        if (Path.Exists(folder)) throw UsageError($"{folder} already exists. Choose a new folder");
        NewFile.Check(folder);
        List<JournalConnection> connections = [.. new[] { journal.Connection, journal.SnapshotConnection }.OfType<JournalConnection>()];

        // There is one topology for the journal, and a second if the snapshot store has its own key prefix. NextMove is set while a cluster
        // is being added.
        var topologies = await Task.WhenAll(connections.Select(connection => connection.Router.RequireAllAsync(CancellationToken.None)));
        var names = topologies[0].Clusters.Select(cluster => cluster.Name).ToList();
        if (Array.Exists(topologies, topology => topology.Map?.NextMove is not null
            || !topology.Clusters.Select(cluster => cluster.Name).SequenceEqual(names)))
            throw new CommandFailedException("adding a cluster has not finished for each key prefix. Run `aq journal grow` again.");
        var index = new BackupIndex(Guid.NewGuid().ToString("N"), connections.ConvertAll(opened => opened.Router.Keys.Prefix), []);
        var otherJournals = await FindOtherJournalsAsync(journal.Connection, topologies[0], index.KeyPrefixes);
        try
        {
            AtomicFile.CreateDirectory(folder, isPrivate: true);
            foreach (var (_, name, recorded) in topologies[0].Clusters.Select(cluster => cluster.MapEntry))
            {
                var client = journal.Connection.Connect(name, recorded.Split(','));
                var sources = new BackupSources(client.Session, journal.Timeout, allowsStale: false, default);
                await SnapshotDownload.SaveAsync(sources, BackupIndex.GetPath(folder, name), default);

                // A journal on a single cluster has no map and no recorded endpoints, so use those of this command.
                index.Endpoints[name] = recorded.Length > 0 || topologies[0].Map is not null
                    ? recorded
                    : string.Join(',', journal.Endpoints);
            }

            foreach (var (connection, topology) in connections.Zip(topologies))
                if (await connection.Router.RequireAllAsync(CancellationToken.None) != topology)
                    throw new CommandFailedException(
                        $"the journal's clusters changed during the backup. Delete {folder}, and run the command again.");
            var unchanged = (await FindOtherJournalsAsync(journal.Connection, topologies[0], index.KeyPrefixes)).Intersect(otherJournals)
                .ToList();
            index.KeyPrefixes.AddRange(unchanged.Where(other => other.Version is not null).Select(other => other.Prefix));
            foreach (var prefix in otherJournals.Select(other => other.Prefix).Except(index.KeyPrefixes))
                ErrorLine.Write($"The journal '{prefix}' also has other clusters, or is changing. Back it up separately.");
            index.Write(folder);
        }
        catch (Exception e) when (e.IsIOError)
        {
            throw new CommandFailedException($"cannot write {folder}: {e.Message}", e);
        }

        if (journal.Format == OutputFormat.Json) JsonOutput.Print(new JsonObject { ["clusters"] = names.ToJson() });
        else Console.WriteLine($"Saved to {folder}: {string.Join(", ", names)}. The files have all keys, so keep them secret.");
    }

    /// <summary>
    /// Finds the other journals (key prefixes) that have a cluster map. The map's version is returned if this backup includes all clusters
    /// of that journal, and is null otherwise.
    /// </summary>
    private static async Task<List<(string Prefix, long? Version)>> FindOtherJournalsAsync(
        JournalConnection connection, JournalTopology own, List<string> known)
    {
        List<(string, long?)> found = [];
        foreach (var keys in await OtherPrefixes.ListAsync(connection.EntryStore, connection.Router.Keys))
        {
            if (known.Contains(keys.Prefix)) continue;
            try
            {
                using var other = await connection.OpenOtherAsync(keys);
                if (other.Router.Topology?.Map is null) continue;
                var topology = await other.Router.RequireAllAsync(CancellationToken.None);

                // The backup covers the other journal if each of its clusters is also one of ours.
                var isIncluded = topology.Map!.NextMove is null && topology.Clusters.All(
                    cluster => own.Clusters.Any(
                        ours => ours.Name == cluster.Name && ours.VerifiedAssignment?.RaftId == cluster.VerifiedAssignment?.RaftId));
                found.Add((keys.Prefix, isIncluded ? topology.Version : null));
            }
            catch (Exception e) when (e is QuorumException or InvalidDataException)
            {
                found.Add((keys.Prefix, null));
            }
        }

        return found;
    }

    /// <summary>
    /// Restores the chosen clusters. Each cluster's endpoints come from <c>--cluster</c> if given, otherwise from the node configurations
    /// if all clusters are restored at once, and otherwise from the backup.
    /// </summary>
    private static async Task RestoreAsync(
        string folder, string[] nodes, Dictionary<string, string[]> given, RestoreIntentOptions intentOptions, ClusterIntent? intent)
    {
        var index = BackupIndex.Read(folder);
        OrderedDictionary<string, NodeOptions> targets = [];
        foreach (var (name, options) in nodes.Select(LoadNode))
            if (!targets.TryAdd(name, options))
                throw UsageError($"cluster '{name}' is named twice. Restore one member, and add the others");
        if (targets.Keys.Concat(given.Keys).FirstOrDefault(name => !index.Endpoints.ContainsKey(name)) is { } unknown)
            throw UsageError($"the backup has no cluster '{unknown}', only {string.Join(", ", index.Endpoints.Keys)}");
        if (targets.Values.DistinctBy(options => Path.GetFullPath(options.DataDirectory)).Count() < targets.Count)
            throw UsageError("two clusters have the same data directory. Give each its own node.data-dir");
        var endpoints = index.Endpoints.ToDictionary(cluster => cluster.Key, cluster => ChooseEndpoints(cluster.Key, cluster.Value));
        ValidateEndpoints(index, endpoints, targets, isCopy: intent == ClusterIntent.Fork);
        var forks = targets.Keys.Where(Check).ToList();
        foreach (var (name, options) in targets)
        {
            await ClusterRestore.RunAsync(index, BackupIndex.GetPath(folder, name), CreateRestore(name), options, endpoints);
            Console.WriteLine($"Restored {name} as the node {options.Name} in {Path.GetFullPath(options.DataDirectory)}.");
            OfflineNode.PrintKind(forks.Contains(name));
        }

        foreach (var (name, list) in endpoints)
            Console.WriteLine($"Applications will look for {name} at {(list.Length > 0 ? list : "no address")}.");
        Console.WriteLine("Start each node, and add the other members with `aq member add`. Then start the application.");

        SnapshotRestore CreateRestore(string name) =>
            new(new LocalFileSystem(), targets[name], OfflineNode.NewIncarnation) { Intent = intent };

        bool Check(string name)
        {
            var path = BackupIndex.GetPath(folder, name);
            SnapshotSummary.ReadAndVerify(path);
            using var file = SnapshotSummary.Open(path);
            return intentOptions.Check(CreateRestore(name), targets[name], file, path);
        }

        string ChooseEndpoints(string name, string recorded)
        {
            if (given.TryGetValue(name, out var list)) return string.Join(',', list);
            if (targets.Count < index.Endpoints.Count) return recorded;
            return string.Join(',', targets[name].Members.Select(member => member.ClientAddress).Where(address => address.Length > 0));
        }
    }

    /// <summary>
    /// Validates the endpoints of the restored clusters. A copy (<c>--copy</c>) must not use any address of the original, because
    /// applications would then reach the wrong clusters.
    /// </summary>
    private static void ValidateEndpoints(
        BackupIndex index, Dictionary<string, string> endpoints, OrderedDictionary<string, NodeOptions> targets, bool isCopy)
    {
        var original = index.Endpoints.Values.SelectMany(Split).ToList();
        foreach (var (name, list) in endpoints)
        {
            if (list.Length > JournalMap.MaxEndpointsLength)
                throw UsageError($"cluster '{name}' has too many endpoints. Pass --cluster with fewer");
            var own = targets.GetValueOrDefault(name)?.Members.Select(member => member.ClientAddress).SelectMany(Split).ToList() ?? [];
            if (isCopy && own.Intersect(original).FirstOrDefault() is { } configured)
                throw UsageError($"the configuration of cluster '{name}' has the original's address {configured}. Give the copy its own");
            if (isCopy && Split(list).Intersect(original).FirstOrDefault() is { } shared)
            {
                throw UsageError(
                    $"applications would look for the copy of cluster '{name}' at the original's {shared}. "
                    + "Give the configurations of all clusters, or pass --cluster NAME=ENDPOINTS for each");
            }

            if (own.Count > 0 && list.Length > 0 && !own.Intersect(Split(list)).Any())
                ErrorLine.Write($"Applications will look for '{name}' at {list}, but its nodes are at {string.Join(',', own)}.");
        }

        static IEnumerable<string> Split(string list) => list.Split(',', StringSplitOptions.RemoveEmptyEntries)
            .Select(address => address.Replace("localhost:", "127.0.0.1:", StringComparison.OrdinalIgnoreCase));
    }

    private static (string Cluster, NodeOptions Options) LoadNode(string text)
    {
        if (text.Split('=', 2) is not [var target, { Length: > 0 } file] || target.Split('/', 2) is not [var cluster, .. var node])
            throw UsageError($"'{text}' is not CLUSTER=FILE, such as second=second.conf");
        var configuration = new ConfigurationOptions();
        var loader = new System.CommandLine.Command("node") { configuration };
        try
        {
            return (cluster, configuration.Load(loader.Parse([$"--config={file}", .. node.Select(name => $"--name={name}")])));
        }
        catch (Exception) when (node.Length == 0 && File.Exists(file))
        {
            ErrorLine.Write($"If several nodes share {file}, choose one with {cluster}/NODE={file}.");
            throw;
        }
    }

    private static CommandFailedException UsageError(string problem) => new(ExitCode.Usage, $"{problem}. Nothing was changed.");
}
