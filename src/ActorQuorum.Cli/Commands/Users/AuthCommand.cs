using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;

namespace ActorQuorum.Cli.Commands.Users;

/// <summary>
/// <c>aq auth</c>: enables, disables and shows authentication. It also has the helpers that <c>aq user</c> and <c>aq role</c> build their
/// subcommands with.
/// </summary>
internal static class AuthCommand
{
    public static Command Build() => new DocumentedCommand(
        "auth",
        "Enables or disables authentication. While authentication is enabled, clients must log in and need permissions for the keys that "
        + "they use.",
        "aq user add root",
        "aq user grant-role root root",
        "aq auth enable",
        "aq auth status --user root",
        "aq auth disable --user root")
    {
        WithChangeAction(
            new("enable", "Enables authentication. The root user must exist and have the root role.", "aq auth enable"),
            async (_, etcd) =>
            {
                using var client = etcd();
                await client.CallAsync((node, options) => node.Auth.AuthEnableAsync(new(), options), isWrite: true);
                return "Authentication Enabled";
            }),
        WithChangeAction(
            new("disable", "Disables authentication. Users and roles remain.", "aq auth disable --user root"),
            async (_, etcd) =>
            {
                using var client = etcd();
                await client.CallAsync((node, options) => node.Auth.AuthDisableAsync(new(), options), isWrite: true);
                return "Authentication Disabled";
            }),
        BuildStatus(),
    };

    /// <summary>Adds the client options to a command, and an action that runs <paramref name="change"/> and prints its result.</summary>
    /// <remarks>
    /// The callback receives a function that connects to the cluster. It must prompt for any passwords before it calls that function,
    /// because connecting starts the timeout.
    /// </remarks>
    public static DocumentedCommand WithChangeAction(DocumentedCommand command, Func<ParseResult, Func<EtcdClient>, Task<string>> change)
    {
        var client = new ClientOptions(OutputFormat.Simple);
        client.AddTo(command);
        command.SetAction(async (parsed, _) =>
        {
            var line = await change(parsed, () => client.Connect(parsed));
            if (client.Format(parsed) == OutputFormat.Json)
                JsonOutput.Print(json => json.WriteObject(() => json.WriteString("result", line)));
            else TerminalText.WriteLine(line);
            return ExitCode.Ok;
        });
        return command;
    }

    /// <summary>Adds the client options to a command, and an action that prints the names from <paramref name="list"/>.</summary>
    public static DocumentedCommand WithListAction(
        DocumentedCommand command, string column, Func<EtcdClient, Task<IEnumerable<string>>> list)
    {
        var client = new ClientOptions(OutputFormat.Simple);
        client.AddTo(command);
        command.SetAction(async (parsed, _) =>
        {
            using var etcd = client.Connect(parsed);
            AuthOutput.PrintNames(column, await list(etcd), client.Format(parsed));
            return ExitCode.Ok;
        });
        return command;
    }

    private static DocumentedCommand BuildStatus()
    {
        var client = new ClientOptions(OutputFormat.Simple);
        var command = new DocumentedCommand(
            "status", "Shows whether authentication is enabled.", "aq auth status", "aq auth status -o json");
        client.AddTo(command);
        command.SetAction(async (parsed, _) =>
        {
            using var etcd = client.Connect(parsed);
            var response = await etcd.CallAsync((node, options) => node.Auth.AuthStatusAsync(new(), options), isWrite: false);
            AuthOutput.PrintStatus(response.Enabled, response.AuthRevision, client.Format(parsed));
            return ExitCode.Ok;
        });
        return command;
    }
}
