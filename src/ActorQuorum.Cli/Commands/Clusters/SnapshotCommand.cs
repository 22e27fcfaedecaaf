using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Cli.Output;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary>
/// <c>aq snapshot</c>: saves, inspects, restores and exports backups. The subcommands are modelled on <c>etcdctl</c> and <c>etcdutl</c>.
/// </summary>
internal static class SnapshotCommand
{
    public static Command Build() => new DocumentedCommand(
        "snapshot",
        "Saves, inspects, restores and exports backups (snapshot files).",
        "aq snapshot save backup.snap --endpoints 127.0.0.1:2392",
        "aq snapshot status backup.snap",
        "aq snapshot restore backup.snap -c config/n1.conf")
    {
        BuildSave(), BuildStatus(), SnapshotRestoreCommand.Build(), SnapshotExportCommand.Build(),
    };

    private static Command BuildSave()
    {
        var file = new Argument<string>("FILE") { Description = "The file to create, or - for standard output. It must not exist." };
        var stale = new Option<bool>("--stale")
        {
            Description = "If no quorum confirms that a member is up to date, save the newest data that a member has. The backup may "
                + "then lack acknowledged writes.",
        };
        var offline = new Option<bool>("--offline")
        {
            Description = "Read the data directory of the configured node, which must be stopped. The backup has that node's whole log, "
                + "and lacks the writes that the node has missed.",
        };
        var command = new DocumentedCommand(
            "save",
            "Saves a backup of a cluster to a file, and verifies the file. The command fails if the cluster has no quorum.",
            "aq snapshot save backup.snap --endpoints 127.0.0.1:2392",
            "aq snapshot save - > backup.snap",
            "aq snapshot save backup.snap --offline -c config/n1.conf")
        {
            file, stale, offline,
        };
        return command.WithClient(async (parsed, client) =>
        {
            var path = parsed.GetRequiredValue(file);
            if (path != "-") NewFile.Check(path);
            if (parsed.GetValue(offline))
            {
                SaveOffline(client.Options.LoadNode(parsed), path).Print(client.Format, path);
                return;
            }

            var sources = new BackupSources(client.Etcd.Session, client.Timeout, parsed.GetValue(stale), client.Stop);
            if (path == "-") await SnapshotDownload.PrintAsync(sources, client.Stop);
            else (await SnapshotDownload.SaveAsync(sources, path, client.Stop)).Print(client.Format, path);
        });
    }

    private static SnapshotSummary SaveOffline(NodeOptions options, string path)
    {
        if (path == "-") throw CommandFailedException.Usage("--offline cannot write to standard output. Name a file.");
        using var node = OfflineNode.OpenStore(options);
        using var file = new AtomicFile(path);
        file.Close();
        OfflineBackup.Write(node, new LocalFile(file.PartPath, create: false), DateTimeOffset.UtcNow);
        var summary = SnapshotSummary.ReadAndVerify(file.PartPath);
        file.Commit(replaces: false);
        return summary;
    }

    private static DocumentedCommand BuildStatus()
    {
        var file = new Argument<string>("FILE") { Description = "An ActorQuorum or etcd snapshot file." };
        var skipHashCheck = SnapshotRestoreCommand.CreateSkipHashCheck();
        var output = new OutputOption(OutputFormat.Simple);
        var command = new DocumentedCommand(
            "status", "Verifies a snapshot and shows a summary of its contents.", "aq snapshot status backup.snap -o json")
        {
            file, output, skipHashCheck,
        };
        command.SetAction(parsed =>
        {
            var path = parsed.GetRequiredValue(file);
            SnapshotSummary.ReadAndVerify(path, parsed.GetValue(skipHashCheck)).Print(output.GetValue(parsed), path);
        });
        return command;
    }
}
