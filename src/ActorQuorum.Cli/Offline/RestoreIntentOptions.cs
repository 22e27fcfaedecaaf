using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Cli.Offline;

/// <summary>The options with which an operator says whether a restore creates a fork or a replacement.</summary>
/// <param name="forkName">The name of the option that asks for a fork.</param>
/// <param name="forkDescription">Its help text.</param>
internal sealed class RestoreIntentOptions(string forkName, string forkDescription) : IOptionGroup
{
    private readonly Option<bool> _fork = new(forkName) { Description = forkDescription };

    private readonly Option<bool> _replace = new("--replace")
    {
        Description = "Replace the original cluster, even under another cluster.id or from the backup of a fork.",
    };

    public IEnumerable<Symbol> Symbols => [_fork, _replace];

    /// <summary>Returns null if neither option is given.</summary>
    public ClusterIntent? GetValue(ParseResult parsed) => (parsed.GetValue(_fork), parsed.GetValue(_replace)) switch
    {
        (true, true) => throw CommandFailedException.Usage($"{forkName} and {_replace.Name} exclude each other."),
        (true, false) => ClusterIntent.Fork,
        (false, true) => ClusterIntent.Replace,
        _ => null,
    };

    /// <summary>Fails if the restore would replace a cluster that still has a quorum. Returns whether it will create a fork.</summary>
    public bool Check(SnapshotRestore restore, NodeOptions options, IFile backup, string path)
    {
        var header = SnapshotHeader.Read(backup, path, out _);
        var intent = restore.GetIntent(header);
        OfflineNode.ThrowIfServing(
            options, header.Lineage, intent, header.Metadata.Membership,
            $"Nothing was changed. To replace that cluster, stop its members first. To test the backup beside it, add {forkName}.");
        return header.Lineage.YieldsFork(intent);
    }
}
