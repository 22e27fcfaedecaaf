using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Cli.Offline;

/// <summary>The common parts of commands that change a node's data directory: options, confirmation and messages.</summary>
internal sealed class OfflineNode : IOptionGroup
{
    private readonly ConfigurationOptions _configuration = new();
    private readonly Confirmation _confirmation = new();

    /// <summary>Returns a number that identifies a new or reset data directory, and is greater than all earlier such numbers.</summary>
    public static ulong NewIncarnation() => new Incarnations(TimeProvider.System).Next();

    /// <summary>Opens the data directory of a stopped node, unless that would leave files that the node's user cannot open.</summary>
    /// <exception cref="DataDirectoryException">The directory cannot be opened, for example because its node is running.</exception>
    public static OfflineNodeStore OpenStore(NodeOptions options)
    {
        var files = new LocalFileSystem();
        var root = options.DataDirectory;
        var lockPath = Path.Combine(root, DirectoryLock.LockName);
        var owner = Environment.IsPrivilegedProcess ? FileIdentity.FindOwner(lockPath) : 0;
        if (owner > 0)
        {
            // A running node keeps its lock, so nothing is written, and some commands then call the node instead.
            using var directoryLock = files.TryLock(lockPath);
            if (directoryLock is not null)
            {
                throw new DataDirectoryException(
                    $"{root} belongs to the user {owner}, whose node could not open the files that root writes there. "
                    + $"Run this command as that user, for example with sudo -u '#{owner}'. Nothing was changed.");
            }
        }

        return OfflineNodeStore.Open(files, options);
    }

    /// <summary>Warns if the wall clock, from which a recovered cluster's new term and revision are derived, looks wrong.</summary>
    public static void WarnAboutClock(FreshNumbers numbers)
    {
        if (numbers.ClockWarning is { } warning) Console.Error.WriteLine($"WARNING. {warning}");
    }

    /// <summary>Fails if a cluster that the new one would replace still has a quorum at one of the source's members.</summary>
    public static void ThrowIfServing(NodeOptions options, ClusterLineage source, ClusterIntent intent, Membership members, string advice)
    {
        var addresses = members.Members.Select(member => member.Contact.PeerAddress);
        if (ReplacementGuard.FindConflictAsync(options, source, intent, addresses).GetAwaiter().GetResult() is { } conflict)
            throw new CommandFailedException($"{conflict} {advice}");
    }

    public static void PrintKind(bool isFork) => Console.WriteLine(isFork
        ? "The new cluster is a fork: a client uses it only if it has more than half of the client's endpoints. "
            + "If it must replace the original cluster, run `aq recover --replace` before you add members, or restore with --replace."
        : "The new cluster is a replacement: clients switch to it, and members of the old cluster stop when they reach it.");

    public static void AdviseJoin(NodeOptions options)
    {
        if (options.JoinAddresses.Count > 0) return;
        Console.WriteLine("Set cluster.join to all client addresses on every member, so that a member can rejoin after losing its disk.");
    }

    public IEnumerable<Symbol> Symbols => [.. _configuration.Symbols, _confirmation.Option];

    public NodeOptions LoadOptions(ParseResult parsed)
    {
        var options = _configuration.Load(parsed);
        foreach (var warning in options.Warnings) ErrorLine.Write(warning);
        return options;
    }

    /// <inheritdoc cref="Confirmation.Require"/>
    public void Confirm(ParseResult parsed, string warning) => _confirmation.Require(parsed, warning);
}
