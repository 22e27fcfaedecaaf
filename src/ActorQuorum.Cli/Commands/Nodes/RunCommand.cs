using System.CommandLine;
using ActorQuorum.Cli.Clusters;
using ActorQuorum.Cli.Compatibility;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Nodes;
using ActorQuorum.Client.Calls;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Voting;

namespace ActorQuorum.Cli.Commands.Nodes;

/// <summary><c>run</c>: runs one node in this process.</summary>
internal static class RunCommand
{
    public static Command Build()
    {
        var config = new Option<string>("--config", "-c")
        {
            Description = "The node's configuration, a HOCON file.", HelpName = "FILE", Required = true,
        };
        var name = new Option<string?>("--name", "-n")
        {
            Description = "The name of this node [default: node.name in the file].", HelpName = "NAME",
        };
        var runtime = new Option<string?>("--runtime", "-r")
        {
            Description = "How the node's actors are scheduled [default: runtime in the file].",
        };
        OldOptions.AcceptRuntimes(runtime);
        var join = new Option<string?>("--join")
        {
            Description = "Joins the cluster of the node at this address. Add the new node with `aq member add` first. "
                + "Later starts do not need this option.",
            HelpName = "HOST:PORT",
            CustomParser = result =>
            {
                var word = result.Tokens[0].Value;
                if (EndpointAddress.Parse(word) is null) result.AddError($"--join: '{word}' is not host:port, such as 127.0.0.1:2391.");
                return EndpointAddress.Parse(word);
            },
        };
        var debug = new Option<bool>("--debug", "-d") { Description = "Log debug messages too." };
        var follow = new Option<bool>(ChildNode.FollowInput) { Hidden = true };
        var command = new DocumentedCommand(
            "run",
            "Runs one node. q + Enter hands over leadership and stops it. Ctrl-C or SIGTERM stops it immediately.",
            "aq run -c config/n1.conf",
            "aq run -c config/cluster.conf -n n2 -d",
            "aq run -c n4.conf --join 127.0.0.1:2391")
        {
            config, name, runtime, join, debug, follow,
        };
        command.SetAction((parsed, _) => RunAsync(
            parsed.GetRequiredValue(config), parsed.GetValue(name), parsed.GetValue(runtime),
            parsed.GetValue(join), parsed.GetValue(debug), parsed.GetValue(follow)));
        return command;
    }

    private static async Task<int> RunAsync(string config, string? name, string? runtime, string? join, bool debug, bool follow)
    {
        if (follow)
            ParentDeath.KillOnParentExit();
        var options = NodeOptionsReader.Load(config, name);
        if (runtime is not null && OldRuntimes.Find(runtime) is { } chosen)
            options = options with { Runtime = chosen };
        if (join is not null && options.Election.Protocol == ElectionProtocol.Constant)
            throw new CommandFailedException(
                ExitCode.Usage, "--join needs election.protocol = raft. In the constant election, nodes discover each other.");
        if (options.Election.Protocol == ElectionProtocol.Constant)
            return await VotingProcess.RunAsync(VotingNodeOptions.From(options), options.Logging, debug, follow);
        if (join is not null)
            options = await ClusterJoinCheck.PrepareAsync(options, join);
        return await NodeRun.RunAsync(options, debug, follow);
    }
}
