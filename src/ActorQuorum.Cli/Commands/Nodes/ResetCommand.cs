using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Cli.Commands.Nodes;

/// <summary>
/// <c>aq reset</c>: deletes a node's data so that it rejoins its cluster as an empty follower. The command works on the data directory of a
/// stopped node, and calls the node instead if the directory is in use.
/// </summary>
internal static class ResetCommand
{
    public static Command Build()
    {
        var node = new OfflineNode();
        var command = new DocumentedCommand(
            "reset",
            "Deletes a node's data, so that it rejoins its cluster as an empty follower. The node must be stopped, or running alone after "
            + "`aq solo`. It loses its log, term, vote and keys, but keeps its name, and can vote again when the cluster has readmitted "
            + "it.",
            "aq reset -c config/n1.conf",
            "aq reset -c config/cluster.conf -n n2 --yes")
        {
            node,
        };
        command.SetAction(async (parsed, _) =>
        {
            var options = node.LoadOptions(parsed);
            try
            {
                Reset(node, parsed, options);
            }
            catch (DataDirectoryException e) when (e.IsInUse)
            {
                using var running = new RunningNode(options, e);
                await ResetAsync(node, parsed, options, running);
            }
        });
        return command;
    }

    private static void Reset(OfflineNode node, ParseResult parsed, NodeOptions options)
    {
        using var store = OfflineNode.OpenStore(options);
        node.Confirm(parsed, Warning(options));
        store.Reset(OfflineNode.NewIncarnation);
        Console.WriteLine(
            $"""
            {options.Name} is empty. When it starts, it rejoins its cluster instead of forming a new one, and can vote once readmitted.
            If the cluster has since been recovered or restored, add the node to the new cluster and start it with --join.
            If the cluster has no other member to readmit the node, delete {options.DataDirectory} to form a new cluster.
            """);
    }

    /// <summary>
    /// Resets a running node. Fetching its state dump first verifies that the node at the address is the one that owns the data directory.
    /// </summary>
    private static async Task ResetAsync(OfflineNode node, ParseResult parsed, NodeOptions options, RunningNode running)
    {
        await running.GetDumpAsync();
        node.Confirm(parsed, Warning(options));
        await running.ResetAsync();
        Console.WriteLine(
            $"""
            {options.Name} is empty and still running. It rejoins its cluster instead of forming a new one, and can vote once readmitted.
            If the cluster has since been recovered or restored, stop the node, add it to the new cluster and start it with --join.
            If the cluster has no other member to readmit the node, stop it and delete {options.DataDirectory} to form a new cluster.
            """);
    }

    private static string Warning(NodeOptions options) =>
        $"This deletes all data of {options.Name} in {options.DataDirectory}: log, term, vote, snapshots and keys.";
}
