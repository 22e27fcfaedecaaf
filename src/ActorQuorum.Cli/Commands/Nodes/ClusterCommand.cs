using System.CommandLine;
using ActorQuorum.Cli.Clusters;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Cli.Commands.Nodes;

internal static class ClusterCommand
{
    public static Command Build()
    {
        var nodes = new Option<int?>("--nodes")
        {
            Description = $"The number of nodes, from 1 to {PortPlan.MaxNodes} [default: 3, or as in --data-dir].", HelpName = "N",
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
        var debug = new Option<bool>("--debug", "-d") { Description = "Log debug messages too." };
        var command = new DocumentedCommand(
            "cluster",
            "Runs a whole cluster on this machine, with one process per node and a merged log. Stop it with q + Enter, Ctrl-C or SIGTERM.",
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
            var files = ClusterFiles.In(parsed.GetValue(directory) ?? ClusterFiles.DefaultDirectory);
            var members = files.GetOrCreateMembers(
                InRange(parsed, nodes, PortPlan.MaxNodes),
                InRange(parsed, basePort, PortPlan.MaxBasePort),
                parsed.GetValue(tls));
            return new ProcessCluster(members, files, parsed.GetValue(debug)).RunAsync();
        });
        command.Add(BuildRequest(
            "kill", "Kills a node immediately, like kill -9. Run it in another terminal and watch the election.", directory));
        command.Add(BuildRequest("start", "Restarts a node that has exited.", directory));
        return command;
    }

    private static DocumentedCommand BuildRequest(string verb, string description, Option<string?> directory)
    {
        var node = new Argument<string>("NODE") { Description = "The name of the node, such as n3." };
        var command = new DocumentedCommand(verb, description, $"aq cluster {verb} n3") { node };
        command.SetAction(async (parsed, _) =>
        {
            await ClusterControl.SendAsync(
                parsed.GetValue(directory) ?? ClusterFiles.DefaultDirectory, $"{verb} {parsed.GetRequiredValue(node)}");
            return ExitCode.Ok;
        });
        return command;
    }

    private static int? InRange(ParseResult parsed, Option<int?> option, int max) =>
        parsed.GetValue(option) is { } value ? NumberRange.Check(option.Name, value, 1, max) : null;
}
