using System.CommandLine;
using ActorQuorum.Cli.Clusters;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Nodes;
using ActorQuorum.Client.Calls;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Configuration.Sources;
using ActorQuorum.Voting;

namespace ActorQuorum.Cli.Commands.Nodes;

/// <summary>
/// <c>aq run</c>: runs one node in this process, with Raft or with the broadcast election, depending on its configuration.
/// </summary>
internal static class RunCommand
{
    public static Command Build()
    {
        var configuration = new ConfigurationOptions();
        var runtime = new Option<string?>("--runtime", "-r")
        {
            Description = "How the node's actors are scheduled [default: runtime in the configuration].",
        };
        runtime.CompletionSources.Add([.. SettingsReader.Runtimes.Keys]);

        // Unlike AcceptOnlyFromAmong, this ignores case, as the setting does.
        runtime.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var name }] && !SettingsReader.Runtimes.ContainsKey(name))
                result.AddError($"--runtime must be one of {string.Join(", ", SettingsReader.Runtimes.Keys)}, but is '{name}'.");
        });
        var join = new Option<string?>("--join")
        {
            Description = "Join the cluster of the node at this client address, after you have added the new node with `aq member add`. "
                + "Prefer the setting cluster.join, because the node needs an address at every start with an empty data directory.",
            HelpName = "HOST:PORT",
            CustomParser = result =>
            {
                var word = result.Tokens[0].Value;
                if (EndpointAddress.Parse(word) is null) result.AddError($"--join: '{word}' is not host:port, such as 127.0.0.1:2391.");
                return EndpointAddress.Parse(word);
            },
        };
        var debug = new Option<bool>("--debug", "-d") { Description = "Also log debug messages." };
        var isChildProcess = new Option<bool>(ChildNode.FollowInput) { Hidden = true };
        var command = new DocumentedCommand(
            "run",
            "Runs one node from a configuration file. To stop the node gracefully, press Ctrl-C, send SIGTERM or SIGHUP, or type q and "
            + "press Enter: the node finishes its requests and transfers leadership first. A second signal stops it immediately.",
            "aq run -c config/n1.conf",
            "aq run -c config/cluster.conf -n n2 -d",
            "aq run -c n4.conf --join 127.0.0.1:2391",
            "aq run -c appsettings.json --set election.timeout=1s")
        {
            configuration, runtime, join, debug, isChildProcess,
        };
        command.SetAction((parsed, _) =>
        {
            var isChild = parsed.GetValue(isChildProcess);
            var options = isChild ? LoadChild(configuration.GetSources(parsed)) : configuration.Load(parsed);
            return RunAsync(options, parsed.GetValue(runtime), parsed.GetValue(join), parsed.GetValue(debug), isChild);
        });
        return command;
    }

    /// <summary>
    /// Loads the settings of a node that <c>aq cluster</c> has started. All such nodes inherit the same environment variables, so variables
    /// that set a node's identity, cluster or ports are ignored with a warning.
    /// </summary>
    private static NodeOptions LoadChild(SettingSources sources)
    {
        var settings = sources.Layers.SelectMany(layer => layer).ToLookup(setting => setting.Path.Select(KeyNames.Normalize).ToArray()
            is [_, "node" or "cluster", ..] or [_, _, "listen" or "monitoringlisten" or "adminaddress", ..]);
        var options = NodeOptionsReader.Load(sources with { Layers = [[.. settings[false]]] });
        var ignored = settings[true].Select(setting => $"{setting.Origin} has no effect, because aq cluster controls this setting.");
        return options with { Warnings = [.. options.Warnings, .. ignored] };
    }

    private static async Task<int> RunAsync(NodeOptions options, string? runtime, string? join, bool debug, bool isChildProcess)
    {
        if (runtime is not null) options = options with { Runtime = SettingsReader.Runtimes[runtime] };
        if (join is not null && options.Election.Protocol == ElectionProtocol.Constant)
            throw CommandFailedException.Usage(
                "--join needs election.protocol = raft. In the broadcast election, nodes discover each other.");
        if (options.Election.Protocol == ElectionProtocol.Constant)
        {
            foreach (var warning in options.Warnings) ErrorLine.Write(warning);
            return await VotingProcess.RunAsync(VotingNodeOptions.From(options), options.Logging, debug, isChildProcess);
        }

        SocketThreads.HandleInline();
        if (join is not null)
            options = options with { JoinAddresses = [join] };
        return await RaftRun.RunAsync(
            await ClusterJoinCheck.PrepareAsync(options, rejectsInitialMember: join is not null), debug, isChildProcess);
    }
}
