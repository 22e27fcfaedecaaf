using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;

namespace ActorQuorum.Cli.Commands.Users;

/// <summary><c>aq auth</c>: enables, disables and shows authentication.</summary>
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
        new DocumentedCommand("enable", "Enables authentication. The root user must exist and have the root role.", "aq auth enable")
            .WithClient((_, client) =>
                client.ChangeAuthAsync((auth, options) => auth.AuthEnableAsync(new(), options), "Authentication Enabled")),
        new DocumentedCommand("disable", "Disables authentication. Users and roles remain.", "aq auth disable --user root")
            .WithClient((_, client) =>
                client.ChangeAuthAsync((auth, options) => auth.AuthDisableAsync(new(), options), "Authentication Disabled")),
        new DocumentedCommand("status", "Shows whether authentication is enabled.", "aq auth status", "aq auth status -o json")
            .WithClient(async (_, client) =>
            {
                var response = await client.ReadAuthAsync((auth, options) => auth.AuthStatusAsync(new(), options));
                AuthOutput.PrintStatus(response.Enabled, response.AuthRevision, client.Format);
            }),
    };
}
