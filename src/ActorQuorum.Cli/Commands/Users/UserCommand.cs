using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Commands.Users;

/// <summary><c>user</c>: manages users and their roles. The plain output is the same as etcdctl's.</summary>
internal static class UserCommand
{
    public static Command Build() => new DocumentedCommand(
        "user",
        "Manages the users of a cluster. Permissions are enforced after `aq auth enable`.",
        "aq user add alice",
        "aq user grant-role alice shop",
        "aq user show alice",
        "aq user password alice",
        "aq user list")
    {
        BuildAdd(), BuildDelete(), BuildList(), BuildShow(), BuildPassword(),
        BuildRole("grant-role", "Grants a role to a user.", "aq user grant-role alice shop", (client, user, role) => client.ChangeAuthAsync(
            (auth, options) => auth.UserGrantRoleAsync(new() { User = user, Role = role }, options),
            $"Role {role} is granted to user {user}")),
        BuildRole("revoke-role", "Revokes a role from a user.", "aq user revoke-role alice shop", (client, user, role) =>
            client.ChangeAuthAsync(
                (auth, options) => auth.UserRevokeRoleAsync(new() { Name = user, Role = role }, options),
                $"Role {role} is revoked from user {user}")),
    };

    private static Command BuildAdd()
    {
        var user = NewPassword();
        var noPassword = new Option<bool>("--no-password")
        {
            Description = "Create a user without a password. The user needs a certificate to log in.",
        };
        var command = new DocumentedCommand(
            "add",
            "Adds a user. If you omit the password, the command prompts for it or reads it from standard input.",
            "aq user add alice",
            "aq user add alice < password.txt",
            "aq user add alice:secret")
        {
            user, noPassword,
        };
        return command.WithClient((parsed, client) =>
        {
            var (name, password) = Login.Split(parsed.GetRequiredValue(user));
            var request = parsed.GetValue(noPassword)
                ? new AuthUserAddRequest { Name = name, Options = new() { NoPassword = true } }
                : new AuthUserAddRequest { Name = name, Password = password ?? PasswordPrompt.AskForNewPassword(name) };
            return client.ChangeAuthAsync((auth, options) => auth.UserAddAsync(request, options), $"User {name} created");
        });
    }

    private static Command BuildPassword()
    {
        var command = new DocumentedCommand(
            "password",
            "Changes the password of a user. If you omit the password, the command prompts for it or reads it from standard input.",
            "aq user password alice",
            "aq user password alice < password.txt");
        return command.WithArgument(NewPassword(), (user, client) =>
        {
            var (name, password) = Login.Split(user);
            var request = new AuthUserChangePasswordRequest
            {
                Name = name, Password = password ?? PasswordPrompt.AskForNewPassword(name),
            };
            return client.ChangeAuthAsync((auth, options) => auth.UserChangePasswordAsync(request, options), "Password updated");
        });
    }

    private static Command BuildDelete() =>
        new DocumentedCommand("delete", "Deletes a user.", "aq user delete alice").WithArgument(Name(), (name, client) =>
            client.ChangeAuthAsync((auth, options) => auth.UserDeleteAsync(new() { Name = name }, options), $"User {name} deleted"));

    private static Command BuildList() =>
        new DocumentedCommand("list", "Lists the users.", "aq user list", "aq user list -o json").WithClient(async (_, client) =>
        {
            var response = await client.ReadAuthAsync((auth, options) => auth.UserListAsync(new(), options));
            AuthOutput.PrintNames("user", response.Users, client.Format);
        });

    private static Command BuildShow()
    {
        var command = new DocumentedCommand("show", "Shows the roles of a user.", "aq user show alice", "aq user show alice -o json");
        command.Aliases.Add("get");
        return command.WithArgument(Name(), async (name, client) =>
        {
            var response = await client.ReadAuthAsync((auth, options) => auth.UserGetAsync(new() { Name = name }, options));
            AuthOutput.PrintUser(name, response.Roles, client.Format);
        });
    }

    private static Command BuildRole(string name, string description, string example, Func<ClientContext, string, string, Task> change)
    {
        var user = Name();
        var role = RoleCommand.Name();
        var command = new DocumentedCommand(name, description, example) { user, role };
        return command.WithClient((parsed, client) => change(client, parsed.GetRequiredValue(user), parsed.GetRequiredValue(role)));
    }

    private static Argument<string> Name() => new("USER") { Description = "The name of the user." };

    private static Argument<string> NewPassword() => new("USER[:PASSWORD]") { Description = "The name of the user, and the new password." };
}
