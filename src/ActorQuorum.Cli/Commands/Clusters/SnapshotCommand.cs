using System.CommandLine;
using System.Globalization;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Compatibility;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Cli.Output;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.Platform.Files;
using Spectre.Console;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary><c>snapshot</c>: backup and restore, modelled on <c>etcdctl</c> and <c>etcdutl</c>.</summary>
internal static class SnapshotCommand
{
    public static Command Build()
    {
        var command = new DocumentedCommand(
            "snapshot",
            "Saves a snapshot of a running node, inspects a snapshot, or restores a data directory from a snapshot.",
            "aq snapshot save backup.snap --endpoints 127.0.0.1:2392",
            "aq snapshot status backup.snap",
            "aq snapshot restore backup.snap -c config/n1.conf")
        {
            BuildSave(), BuildStatus(), BuildRestore(),
        };
        return command;
    }

    private static DocumentedCommand BuildSave()
    {
        var file = new Argument<string>("FILE") { Description = "The new file. It must not exist yet." };
        var client = new ClientOptions(OutputFormat.Simple);
        var command = new DocumentedCommand(
            "save",
            "Saves the data of a running node to a file, and verifies the file.",
            "aq snapshot save backup.snap --endpoints 127.0.0.1:2392")
        {
            file,
        };
        client.AddTo(command);
        command.SetAction(async (parsed, stop) =>
        {
            using var etcd = client.Connect(parsed);
            var path = parsed.GetRequiredValue(file);
            if (File.Exists(path)) throw new CommandFailedException(ExitCode.Usage, $"{path} already exists. Choose a new file.");
            try
            {
                await SnapshotDownload.SaveAsync(etcd.Endpoints, path, stop);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new CommandFailedException(ExitCode.Failed, e.Message, e);
            }

            Print(SnapshotContent.ReadAndVerify(path), client.Format(parsed), path);
            return ExitCode.Ok;
        });
        return command;
    }

    private static DocumentedCommand BuildStatus()
    {
        var file = new Argument<string>("FILE") { Description = "The snapshot." };
        var output = new OutputOption(OutputFormat.Simple);
        var command = new DocumentedCommand(
            "status", "Verifies a snapshot and shows a summary of its contents.", "aq snapshot status backup.snap -o json")
        {
            file, output.Option,
        };
        command.SetAction(parsed => OfflineNode.Run(() =>
        {
            var path = parsed.GetRequiredValue(file);
            Print(SnapshotContent.ReadAndVerify(path), output.GetValue(parsed), path);
            return ExitCode.Ok;
        }));
        return command;
    }

    private static DocumentedCommand BuildRestore()
    {
        var file = new Argument<string>("FILE") { Description = "The snapshot." };
        var directory = new Option<string?>("--data-dir")
        {
            Description = "The new data directory [default: node.data-dir in the configuration].", HelpName = "DIR",
        };
        var node = new OfflineNode();
        var command = new DocumentedCommand(
            "restore",
            "Creates a data directory from a snapshot. The node becomes a single-node cluster, with a new cluster id, a higher term "
            + "and a higher revision. Restore only one member, and then add the others to it.",
            "aq snapshot restore backup.snap -c config/n1.conf",
            "aq snapshot restore backup.snap -c config/n1.conf --data-dir data/n1-restored")
        {
            file, directory, OldOptions.CreateYes(),
        };
        node.AddTo(command, needsConfirmation: false);
        command.SetAction(parsed =>
        {
            var options = node.LoadOptions(parsed);
            if (parsed.GetValue(directory) is { } dataDirectory) options = options with { DataDirectory = dataDirectory };
            return OfflineNode.Run(() => Restore(parsed.GetRequiredValue(file), options));
        });
        return command;
    }

    private static int Restore(string file, NodeOptions options)
    {
        var now = DateTimeOffset.UtcNow;
        var (head, identity) = OfflineNodeStore.Restore(
            new LocalFileSystem(), LocalFile.OpenRead(file), file, options,
            OfflineNode.NewIncarnation, OfflineNode.NewClusterId, now);
        OfflineNode.WarnAboutClock(new(now, head.Created));
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"""
            Restored {options.Name} to {options.DataDirectory} from the snapshot of cluster {head.ClusterId:x16}, up to entry {head.Index}.
            It is now a single-node cluster with id {identity.ClusterId:x16}, and cannot communicate with nodes of the old cluster.
            Its revision and term jump ahead, so fencing tokens keep rising, and watches of lost changes end as compacted.
            Restore only this member: every restore creates a separate cluster.
            Start it, add the other members with `aq member add`, and start them with --join and empty data directories.
            """));
        return ExitCode.Ok;
    }

    private static void Print(SnapshotContent content, OutputFormat format, string path)
    {
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(json =>
            {
                json.WriteStartObject();
                json.WriteNumber("index", content.Head.Index);
                json.WriteNumber("term", content.Head.Term);
                json.WriteNumber("revision", content.Revision);
                json.WriteNumber("totalKey", content.Keys);
                json.WriteNumber("totalSize", content.SizeBytes);
                json.WriteString("hash", content.Hash);
                json.WriteString("cluster", content.Head.ClusterId.ToString("x16", CultureInfo.InvariantCulture));
                json.WriteString("created", content.Head.Created.ToString("O", CultureInfo.InvariantCulture));
                json.WriteEndObject();
            });
            return;
        }

        (string Name, string Value)[] lines =
        [
            ("file", path),
            ("index", content.Head.Index.ToString(CultureInfo.InvariantCulture)),
            ("term", content.Head.Term.ToString(CultureInfo.InvariantCulture)),
            ("revision", content.Revision.ToString(CultureInfo.InvariantCulture)),
            ("keys", content.Keys.ToString(CultureInfo.InvariantCulture)),
            ("size", content.SizeBytes.ToString(CultureInfo.InvariantCulture)),
            ("hash", content.Hash),
            ("cluster", content.Head.ClusterId.ToString("x16", CultureInfo.InvariantCulture)),
            ("created", content.Head.Created.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture)),
        ];
        if (format != OutputFormat.Table)
        {
            foreach (var (name, value) in lines) Console.WriteLine($"{name,-9} {value}");
            return;
        }

        var table = Tables.Create("what", "value");
        foreach (var (name, value) in lines) table.AddRow(name, Markup.Escape(value));
        Tables.Print(table);
    }
}
