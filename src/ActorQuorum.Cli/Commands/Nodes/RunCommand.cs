using System.CommandLine;
using ActorQuorum.Cli.Clusters;
using ActorQuorum.Cli.Compatibility;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Logging;
using ActorQuorum.Cli.Nodes;
using ActorQuorum.Client.Calls;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Roles;
using ActorQuorum.Voting;
using Serilog.Extensions.Logging;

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
        using var stop = new StopRequests(follow);
        using var log = NodeLog.Create(options, debug);
        using var loggers = new SerilogLoggerFactory(log);

        using var starting = new CancellationTokenSource();
        NodeProcess process;
        try
        {
            var start = NodeProcess.StartAsync(options, loggers, token => QuorumNode.StartAsync(options, loggers, token), starting.Token);

            if (await Task.WhenAny(start, stop.Requested) != start)
                await starting.CancelAsync();
            process = await start;
        }
        catch (OperationCanceledException) when (starting.IsCancellationRequested)
        {
            return ExitCode.Ok;
        }
        catch (UnusableScriptException e)
        {
            throw new CommandFailedException(ExitCode.Usage, $"{config}: roles.{e.Message}", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(ExitCode.Failed, e.Message, e);
        }

        if (await Task.WhenAny(stop.Requested, process.Completion) == stop.Requested)
        {
            await process.StopAsync(await stop.Requested, stop.RequestedAgain);
            return process.Completion.IsFaulted ? await PrintStopReasonAsync(process) : ExitCode.Ok;
        }

        await process.WaitForScriptsAsync(stop.Requested);
        return await PrintStopReasonAsync(process);
    }

    /// <summary>Prints why the node stopped by itself (fail-stop).</summary>
    private static async Task<int> PrintStopReasonAsync(NodeProcess process)
    {
        try
        {
            await process.Completion;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            throw new CommandFailedException(ExitCode.Failed, $"the node stopped after an error: {e.Message}", e);
        }

        throw new CommandFailedException(ExitCode.Failed, "the node stopped unexpectedly.");
    }
}
