using System.CommandLine;
using ActorQuorum.Cli.Clusters;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Cli.Commands.Nodes;

/// <summary>
/// <c>aq cluster</c>: runs a local development cluster with one process per node. Its subcommands <c>kill</c> and <c>start</c> control
/// single nodes from another terminal.
/// </summary>
internal static class ClusterCommand
{
    public static Command Build()
    {
        var nodes = new Option<int?>("--nodes")
        {
            Description = $"The number of nodes, from 1 to {PortPlan.MaxNodes} [default: 3, or the number in --data-dir].", HelpName = "N",
        };
        var directory = new Option<string?>("--data-dir")
        {
            Description = $"The directory for the nodes' configuration and data [default: {ClusterFiles.DefaultDirectory}].",
            HelpName = "DIR",
            Recursive = true,
        };
        var basePort = new Option<int?>("--base-port")
        {
            Description = $"Node i uses port P + i for clients, and P + 4710 + i for other members [default: {PortPlan.DefaultBasePort}].",
            HelpName = "P",
        };
        var tls = new Option<bool>("--tls") { Description = "Create certificates, and use TLS for clients and between the nodes." };
        var debug = new Option<bool>("--debug", "-d") { Description = "Also log debug messages." };
        var command = new DocumentedCommand(
            "cluster",
            "Runs a local cluster for development, with one process for each node. The logs of all nodes are merged. To stop the cluster, "
            + "type q and press Enter, press Ctrl-C, or send SIGTERM.",
            "aq cluster",
            "aq cluster kill n3",
            "aq cluster start n3",
            "aq cluster --nodes 5 --data-dir data/five --base-port 3390",
            "aq cluster --tls --data-dir data/secure")
        {
            nodes, directory, basePort, tls, debug,
        };
        command.SetAction((parsed, _) =>
        {
            var files = new ClusterFiles(parsed.GetValue(directory) ?? ClusterFiles.DefaultDirectory);
            var members = files.GetOrCreateMembers(
                InRange(parsed, nodes, PortPlan.MaxNodes),
                InRange(parsed, basePort, PortPlan.MaxBasePort),
                parsed.GetValue(tls));
            return new ProcessCluster(members, files, parsed.GetValue(debug)).RunAsync();
        });
        command.Add(BuildRequest(
            "kill", "Kills a node of the local cluster, like kill -9. Run it in another terminal to see a failover.", directory));
        command.Add(BuildRequest("start", "Restarts a node of the local cluster that has exited.", directory));
        return command;
    }

    private static DocumentedCommand BuildRequest(string verb, string description, Option<string?> directory)
    {
        var node = new Argument<string>("NODE") { Description = "The name of the node, such as n3." };
        var command = new DocumentedCommand(verb, description, $"aq cluster {verb} n3") { node };
        command.SetAction((parsed, _) => ClusterControl.SendAsync(
            parsed.GetValue(directory) ?? ClusterFiles.DefaultDirectory, $"{verb} {parsed.GetRequiredValue(node)}"));
        return command;
    }

    private static int? InRange(ParseResult parsed, Option<int?> option, int max) =>
        parsed.GetValue(option) is { } value ? NumberRange.Check(option.Name, value, 1, max) : null;
}
