using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.EtcdSnapshots;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary><c>aq snapshot restore</c>: creates the data directory of a new cluster from an ActorQuorum or etcd snapshot.</summary>
/// <remarks>
/// An etcd snapshot is restored on every initial member of the new cluster, as with <c>etcdutl</c>. An ActorQuorum snapshot becomes a
/// single-node cluster, unless <c>--all-members</c> or <c>--initial-cluster</c> is given.
/// </remarks>
internal sealed class SnapshotRestoreCommand
{
    private const string RevisionBumpNotice =
        "Its revision and term jump ahead, so that fencing tokens keep increasing and watches of lost changes end as compacted.";

    private readonly Argument<string> _file = new("FILE") { Description = "An ActorQuorum or etcd snapshot file." };

    private readonly Option<string?> _directory = new("--data-dir")
    {
        Description = "The data directory to create [default: node.data-dir, or NAME.etcd without a configuration].", HelpName = "DIR",
    };

    private readonly Option<bool> _allMembers = new("--all-members")
    {
        Description = "Restore this node as one member of the whole configured cluster. Run the same command for every member. An etcd "
            + "snapshot and --initial-cluster each imply this option.",
    };

    private readonly Option<long> _bump = new("--bump-revision") { Description = "Advance the revision by at least N.", HelpName = "N" };

    private readonly Option<bool> _markCompacted = new("--mark-compacted")
    {
        Description = "Compact the history at the new revision, so that every resumed watch ends as compacted.",
    };

    private readonly Option<bool> _skipHashCheck = CreateSkipHashCheck();
    private readonly RestoreIntentOptions _intent = new("--drill", "Create a fork, which replaces no cluster, to test a backup.");
    private readonly ConfigurationOptions _configuration = new();
    private readonly EtcdRestoreFlags _etcd = new();

    public static Command Build() => new SnapshotRestoreCommand().Create();

    public static Option<bool> CreateSkipHashCheck() => new("--skip-hash-check")
    {
        Description = "Accept an etcd snapshot without a matching hash, such as a copy of member/snap/db.",
    };

    private static void Warn(string warning) => Console.Error.WriteLine($"WARNING. {warning}");

    private static void PrintInitialMembers(NodeOptions options, IdentityFile identity)
    {
        var names = string.Join(", ", options.Members.Select(member => member.Name).Order(StringComparer.Ordinal));
        Console.WriteLine(
            $"The new cluster is named {options.ClusterName}, and has the ID {identity.ClusterId:x16}. Its members are: {names}.");
        Console.WriteLine(options.Members.Count == 1
            ? "Start the node with the same name and cluster name."
            : "Restore the same file with the same options on every member, and check that each prints this ID.\n"
                + "Then start them all. The cluster elects its first leader when all members are running.");
    }

    private DocumentedCommand Create()
    {
        var command = new DocumentedCommand(
            "restore",
            "Creates the data directory of a new cluster from a snapshot. The new cluster replaces the snapshot's cluster, which must "
            + "have no quorum, unless you pass --drill or use another cluster.id. An ActorQuorum snapshot is restored "
            + "as a single-node cluster with a higher term and revision, so restore only one member and add the others, or use "
            + "--all-members. Restore an etcd snapshot on every member, as with etcdutl.",
            "aq snapshot restore backup.snap -c config/n1.conf",
            "aq snapshot restore backup.snap -c config/n1.conf --all-members",
            "aq snapshot restore etcd.db --name a --data-dir data/a --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380")
        {
            _file, _directory, _allMembers, _bump, _markCompacted, _skipHashCheck, _intent, _configuration, _etcd,
        };
        command.SetAction(Restore);
        return command;
    }

    private NodeOptions LoadOptions(ParseResult parsed)
    {
        var flag = _etcd.FindGiven(parsed);
        var sources = _configuration.GetSources(parsed);
        if (flag is not null && sources.Files.Count > 0)
            throw CommandFailedException.Usage($"{flag} and --config both describe the cluster. Use only one of them.");
        var isConfigured = IsConfigured(parsed);
        var options = isConfigured ? _configuration.Load(parsed) : _etcd.ToOptions(parsed, sources);
        foreach (var warning in options.Warnings) ErrorLine.Write(warning);
        foreach (var ignored in _etcd.FindIgnored(parsed)) Warn($"{ignored} is ignored, because ActorQuorum has no such setting.");
        foreach (var setting in isConfigured ? [] : EtcdRestoreFlags.FindReplaced(sources))
            Warn($"{setting.Origin} is ignored, because {flag} describes the cluster.");
        return options;
    }

    private void Restore(ParseResult parsed)
    {
        var path = parsed.GetRequiredValue(_file);
        var configured = LoadOptions(parsed);
        var options = parsed.GetValue(_directory) is { Length: > 0 } directory ? configured with { DataDirectory = directory } : configured;
        if (OperatingSystem.IsWindows() && WindowsNames.FindProblem(options.DataDirectory) is { } problem)
            throw CommandFailedException.Usage($"{options.DataDirectory} {problem}.");
        var change = new RevisionChange(parsed.GetValue(_bump), parsed.GetValue(_markCompacted));
        if (change.Bump is < 0 or > RevisionChange.MaxBump)
            throw CommandFailedException.Usage($"{_bump.Name} must be between 0 and {RevisionChange.MaxBump}.");
        var restore = new SnapshotRestore(new LocalFileSystem(), options, OfflineNode.NewIncarnation)
        {
            Change = change, Intent = _intent.GetValue(parsed),
        };
        using var file = SnapshotSummary.Open(path);

        // An etcd snapshot is a bbolt database file.
        if (BoltHeader.IsPresent(file))
        {
            var readOptions = EtcdReadOptions.For(options.Log) with
            {
                SkipsHashCheck = parsed.GetValue(_skipHashCheck), KeepsHistory = !change.MarksCompacted,
            };
            Import(EtcdSnapshotReader.Read(file, path, readOptions), restore, options);
        }
        else
        {
            var isFork = _intent.Check(restore, options, file, path);
            if (options.Members.Count > 1 && (parsed.GetValue(_allMembers) || _etcd.HasMembers(parsed)))
                RestoreInitialMember(file, path, restore, options);
            else
                RestoreAlone(file, path, restore, options);
            OfflineNode.PrintKind(isFork);
        }

        if (restore.Intent != ClusterIntent.Fork) OfflineNode.AdviseJoin(options);
        if (Path.GetFullPath(options.DataDirectory) != Path.GetFullPath(configured.DataDirectory)) PrintStartCommand(parsed, options);
    }

    /// <summary>Whether an ActorQuorum configuration describes the new cluster, rather than etcdutl's flags or their defaults.</summary>
    private bool IsConfigured(ParseResult parsed)
    {
        if (_etcd.FindGiven(parsed) is not null) return false;
        var sources = _configuration.GetSources(parsed);
        return sources.Files.Count > 0 || EtcdRestoreFlags.NamesNodeOrCluster(sources);
    }

    private void PrintStartCommand(ParseResult parsed, NodeOptions options)
    {
        if (!IsConfigured(parsed)) return;

        // Set the name and the directory explicitly, because a node started with only -n may append its name to the data directory, and
        // would then miss the restored files.
        List<string> settings = [$"node.data-dir={options.DataDirectory}"];
        if (_configuration.GetName(parsed) is not null) settings.Insert(0, $"node.name={options.Name}");
        Console.WriteLine("The configuration names a different data directory. Change it, or always start the node with this command:");
        Console.WriteLine($"  {ThisProgram.FormatCommandLine(["run", .. _configuration.ToArguments(parsed, settings)])}");
    }

    private static void Import(EtcdSnapshot snapshot, SnapshotRestore restore, NodeOptions options)
    {
        var view = snapshot.Store.View;
        var identity = restore.RestoreInitialMember(snapshot, DateTimeOffset.UtcNow);
        foreach (var warning in snapshot.Warnings) Warn(warning);
        if (snapshot.LargestBytes > options.Limits.RequestSizeBytes)
        {
            Warn($"The largest key-value pair has {snapshot.LargestBytes} bytes, but limits.request-size is "
                + $"{options.Limits.RequestSizeBytes} bytes. Clients can read the key, but cannot write it again unless you raise the "
                + "limit.");
        }

        Console.WriteLine($"""
            Restored {options.Name} to {options.DataDirectory} from an etcd snapshot at revision {view.Revision}.
            Keys: {view.Keys.Live}. Leases: {view.Keys.Leases.Count}. Users: {view.Auth.Users.Count}. Roles: {view.Auth.Roles.Count}.
            Authentication is {(view.Auth.IsEnabled ? "enabled" : "disabled")}.
            """);
        Console.WriteLine("Its revision jumps ahead at the first election, so that fencing tokens keep increasing.");
        PrintInitialMembers(options, identity);
        if (restore.Intent == ClusterIntent.Fork) OfflineNode.PrintKind(isFork: true);
    }

    private static void RestoreInitialMember(IFile file, string path, SnapshotRestore restore, NodeOptions options)
    {
        var (header, identity) = restore.RestoreInitialMember(file, path, DateTimeOffset.UtcNow);
        PrintOrigin(options, header);
        Console.WriteLine(RevisionBumpNotice);
        PrintInitialMembers(options, identity);
    }

    private static void RestoreAlone(IFile file, string path, SnapshotRestore restore, NodeOptions options)
    {
        var now = DateTimeOffset.UtcNow;
        var (header, identity) = restore.RestoreAlone(file, path, QuorumNode.NewId, now);
        OfflineNode.WarnAboutClock(new(now, header.Created));
        PrintOrigin(options, header);
        Console.WriteLine($"""
            It is now a single-node cluster with ID {identity.ClusterId:x16}, and cannot communicate with nodes of the old cluster.
            {RevisionBumpNotice}
            Restore only this member: without --all-members, every restore creates a separate cluster.
            Start it, add the other members with `aq member add`, and start them with --join and empty data directories.
            """);
    }

    private static void PrintOrigin(NodeOptions options, SnapshotHeader header)
    {
        // Print the absolute path, because a node that runs as a service has a different working directory.
        var directory = Path.GetFullPath(options.DataDirectory);
        Console.WriteLine(
            $"Restored {options.Name} to {directory} from the snapshot of cluster {header.ClusterId:x16}, up to entry {header.Index}.");
    }
}
