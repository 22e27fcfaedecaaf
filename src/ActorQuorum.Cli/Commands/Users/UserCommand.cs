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
        BuildRole("grant-role", "Grants a role to a user.", "aq user grant-role alice shop", async (etcd, user, role) =>
        {
            await etcd.CallAsync(
                (node, options) => node.Auth.UserGrantRoleAsync(new() { User = user, Role = role }, options), isWrite: true);
            return $"Role {role} is granted to user {user}";
        }),
        BuildRole("revoke-role", "Revokes a role from a user.", "aq user revoke-role alice shop", async (etcd, user, role) =>
        {
            await etcd.CallAsync(
                (node, options) => node.Auth.UserRevokeRoleAsync(new() { Name = user, Role = role }, options), isWrite: true);
            return $"Role {role} is revoked from user {user}";
        }),
    };

    private static DocumentedCommand BuildAdd()
    {
        var user = NewPassword();
        var noPassword = new Option<bool>("--no-password")
        {
            Description = "Create a user without a password. The user needs a certificate to log in.",
        };
        return AuthCommand.WithChangeAction(
            new(
                "add",
                "Adds a user. If you omit the password, the command prompts for it or reads it from standard input.",
                "aq user add alice",
                "aq user add alice < password.txt",
                "aq user add alice:secret")
            {
                user, noPassword,
            },
            async (parsed, etcd) =>
            {
                var (name, password) = Login.Split(parsed.GetRequiredValue(user));
                var request = parsed.GetValue(noPassword)
                    ? new AuthUserAddRequest { Name = name, Options = new() { NoPassword = true } }
                    : new AuthUserAddRequest { Name = name, Password = password ?? PasswordPrompt.AskForNewPassword(name) };
                using var client = etcd();
                await client.CallAsync((node, options) => node.Auth.UserAddAsync(request, options), isWrite: true);
                return $"User {name} created";
            });
    }

    private static DocumentedCommand BuildPassword()
    {
        var user = NewPassword();
        return AuthCommand.WithChangeAction(
            new(
                "password",
                "Changes the password of a user. If you omit the password, the command prompts for it or reads it from standard input.",
                "aq user password alice",
                "aq user password alice < password.txt")
            {
                user,
            },
            async (parsed, etcd) =>
            {
                var (name, password) = Login.Split(parsed.GetRequiredValue(user));
                var request = new AuthUserChangePasswordRequest
                {
                    Name = name, Password = password ?? PasswordPrompt.AskForNewPassword(name),
                };
                using var client = etcd();
                await client.CallAsync((node, options) => node.Auth.UserChangePasswordAsync(request, options), isWrite: true);
                return "Password updated";
            });
    }

    private static DocumentedCommand BuildDelete()
    {
        var user = Name();
        return AuthCommand.WithChangeAction(new("delete", "Deletes a user.", "aq user delete alice") { user }, async (parsed, etcd) =>
        {
            var name = parsed.GetRequiredValue(user);
            using var client = etcd();
            await client.CallAsync((node, options) => node.Auth.UserDeleteAsync(new() { Name = name }, options), isWrite: true);
            return $"User {name} deleted";
        });
    }

    private static DocumentedCommand BuildList() => AuthCommand.WithListAction(
        new("list", "Lists the users.", "aq user list", "aq user list -o json"),
        "user",
        async etcd => (await etcd.CallAsync((node, options) => node.Auth.UserListAsync(new(), options), isWrite: false)).Users);

    private static DocumentedCommand BuildShow()
    {
        var user = Name();
        var client = new ClientOptions(OutputFormat.Simple);
        var command = new DocumentedCommand("show", "Shows the roles of a user.", "aq user show alice", "aq user show alice -o json")
        {
            user,
        };
        command.Aliases.Add("get");
        client.AddTo(command);
        command.SetAction(async (parsed, _) =>
        {
            var name = parsed.GetRequiredValue(user);
            using var etcd = client.Connect(parsed);
            var response = await etcd.CallAsync((node, options) => node.Auth.UserGetAsync(new() { Name = name }, options), isWrite: false);
            AuthOutput.PrintUser(name, response.Roles, client.Format(parsed));
            return ExitCode.Ok;
        });
        return command;
    }

    private static DocumentedCommand BuildRole(
        string name, string description, string example, Func<EtcdClient, string, string, Task<string>> change)
    {
        var (user, role) = (Name(), RoleCommand.Name());
        return AuthCommand.WithChangeAction(new(name, description, example) { user, role }, async (parsed, etcd) =>
        {
            using var client = etcd();
            return await change(client, parsed.GetRequiredValue(user), parsed.GetRequiredValue(role));
        });
    }

    private static Argument<string> Name() => new("USER") { Description = "The name of the user." };

    private static Argument<string> NewPassword() => new("USER[:PASSWORD]") { Description = "The name of the user, and the new password." };
}
