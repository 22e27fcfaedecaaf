using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Cli.Output;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary>
/// <c>aq snapshot</c>: saves, inspects, restores and exports backups. The subcommands are modelled on <c>etcdctl</c> and <c>etcdutl</c>.
/// </summary>
internal static class SnapshotCommand
{
    public static Command Build()
    {
        var command = new DocumentedCommand(
            "snapshot",
            "Saves, inspects, restores and exports backups (snapshot files).",
            "aq snapshot save backup.snap --endpoints 127.0.0.1:2392",
            "aq snapshot status backup.snap",
            "aq snapshot restore backup.snap -c config/n1.conf")
        {
            BuildSave(), BuildStatus(), SnapshotRestoreCommand.Build(), SnapshotExportCommand.Build(),
        };
        return command;
    }

    private static DocumentedCommand BuildSave()
    {
        var file = new Argument<string>("FILE") { Description = "The file to create, or - for standard output. It must not exist." };
        var client = new ClientOptions(OutputFormat.Simple);
        var command = new DocumentedCommand(
            "save",
            "Saves a backup of a running node to a file, and verifies the file.",
            "aq snapshot save backup.snap --endpoints 127.0.0.1:2392",
            "aq snapshot save - > backup.snap")
        {
            file,
        };
        client.AddTo(command);
        command.SetAction(async (parsed, stop) =>
        {
            using var etcd = client.Connect(parsed);
            var path = parsed.GetRequiredValue(file);
            if (path != "-") NewFile.Check(path);
            try
            {
                if (path == "-")
                {
                    await SnapshotDownload.PrintAsync(etcd.Session, client.Timeout(parsed), stop);
                    return ExitCode.Ok;
                }

                var summary = await SnapshotDownload.SaveAsync(etcd.Session, path, client.Timeout(parsed), stop);
                summary.Print(client.Format(parsed), path);
                return ExitCode.Ok;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new CommandFailedException(ExitCode.Failed, e.Message, e);
            }
        });
        return command;
    }

    private static DocumentedCommand BuildStatus()
    {
        var file = new Argument<string>("FILE") { Description = "An ActorQuorum or etcd snapshot file." };
        var skipHashCheck = SnapshotRestoreCommand.CreateSkipHashCheck();
        var output = new OutputOption(OutputFormat.Simple);
        var command = new DocumentedCommand(
            "status", "Verifies a snapshot and shows a summary of its contents.", "aq snapshot status backup.snap -o json")
        {
            file, output.Option, skipHashCheck,
        };
        command.SetAction(parsed => OfflineNode.Run(() =>
        {
            var path = parsed.GetRequiredValue(file);
            SnapshotSummary.ReadAndVerify(path, parsed.GetValue(skipHashCheck)).Print(output.GetValue(parsed), path);
            return ExitCode.Ok;
        }));
        return command;
    }
}
