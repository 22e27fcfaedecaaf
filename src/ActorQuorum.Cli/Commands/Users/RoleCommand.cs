using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd.Auth;

namespace ActorQuorum.Cli.Commands.Users;

/// <summary><c>role</c>: manages roles and their permissions. The plain output is the same as etcdctl's.</summary>
internal static class RoleCommand
{
    private const string Read = "read";
    private const string Write = "write";
    private const string ReadWrite = "readwrite";

    public static Command Build() => new DocumentedCommand(
        "role",
        "Manages roles and their permissions for keys. Users get permissions through their roles, and the root role has all permissions.",
        "aq role add shop",
        "aq role grant shop readwrite shop/ --prefix",
        "aq role show shop",
        "aq user grant-role alice shop")
    {
        BuildAdd(), BuildDelete(), BuildList(), BuildShow(), BuildGrant(), BuildRevoke(),
    };

    public static Argument<string> Name() => new("ROLE") { Description = "The name of the role." };

    private static DocumentedCommand BuildAdd()
    {
        var role = Name();
        var command = new DocumentedCommand("add", "Adds a role without permissions.", "aq role add shop") { role };
        return AuthCommand.WithChangeAction(command, async (parsed, etcd) =>
        {
            var name = parsed.GetRequiredValue(role);
            using var client = etcd();
            await client.CallAsync((node, options) => node.Auth.RoleAddAsync(new() { Name = name }, options), isWrite: true);
            return $"Role {name} created";
        });
    }

    private static DocumentedCommand BuildDelete()
    {
        var role = Name();
        var command = new DocumentedCommand("delete", "Deletes a role, and removes it from all users.", "aq role delete shop") { role };
        return AuthCommand.WithChangeAction(command, async (parsed, etcd) =>
        {
            var name = parsed.GetRequiredValue(role);
            using var client = etcd();
            await client.CallAsync((node, options) => node.Auth.RoleDeleteAsync(new() { Role = name }, options), isWrite: true);
            return $"Role {name} deleted";
        });
    }

    private static DocumentedCommand BuildList() => AuthCommand.WithListAction(
        new("list", "Lists the roles.", "aq role list", "aq role list -o json"),
        "role",
        async etcd => (await etcd.CallAsync((node, options) => node.Auth.RoleListAsync(new(), options), isWrite: false)).Roles);

    private static DocumentedCommand BuildShow()
    {
        var role = Name();
        var client = new ClientOptions(OutputFormat.Simple);
        var command = new DocumentedCommand("show", "Shows the permissions of a role.", "aq role show shop", "aq role show shop -o table")
        {
            role,
        };
        command.Aliases.Add("get");
        client.AddTo(command);
        command.SetAction(async (parsed, _) =>
        {
            var name = parsed.GetRequiredValue(role);
            using var etcd = client.Connect(parsed);
            var response = await etcd.CallAsync((node, options) => node.Auth.RoleGetAsync(new() { Role = name }, options), isWrite: false);
            AuthOutput.PrintRole(name, response.Perm, client.Format(parsed));
            return ExitCode.Ok;
        });
        return command;
    }

    private static DocumentedCommand BuildGrant()
    {
        var (role, keys, namespaceOption) = (Name(), new KeyRangeSyntax(), new NamespaceOption());
        var access = new Argument<string>("ACCESS") { Description = $"{Read} (includes watch), {Write} (includes delete) or {ReadWrite}." };
        access.AcceptOnlyFromAmong(Read, Write, ReadWrite);
        var command = new DocumentedCommand(
            "grant",
            "Grants a role a permission for a key or a range. The permission replaces any existing permission for the same range.",
            "aq role grant shop readwrite shop/ --prefix",
            "aq role grant shop read settings",
            "aq role grant shop readwrite \"\" --prefix --namespace shop")
        {
            role, access,
        };
        command.Aliases.Add("grant-permission");
        keys.AddTo(command);
        namespaceOption.AddTo(command);
        return AuthCommand.WithChangeAction(command, async (parsed, etcd) =>
        {
            var name = parsed.GetRequiredValue(role);
            var (first, end) = keys.Read(parsed, namespaceOption.GetValue(parsed));
            var permission = new Permission { PermType = ParseAccess(parsed.GetRequiredValue(access)), Key = first, RangeEnd = end };
            using var client = etcd();
            await client.CallAsync(
                (node, options) => node.Auth.RoleGrantPermissionAsync(new() { Name = name, Perm = permission }, options), isWrite: true);
            return $"Role {name} updated";
        });
    }

    private static DocumentedCommand BuildRevoke()
    {
        var (role, keys, namespaceOption) = (Name(), new KeyRangeSyntax(), new NamespaceOption());
        var command = new DocumentedCommand(
            "revoke",
            "Revokes a permission from a role. The range must be the same as in `aq role grant`.",
            "aq role revoke shop shop/ --prefix",
            "aq role revoke shop settings")
        {
            role,
        };
        command.Aliases.Add("revoke-permission");
        keys.AddTo(command);
        namespaceOption.AddTo(command);
        return AuthCommand.WithChangeAction(command, async (parsed, etcd) =>
        {
            var name = parsed.GetRequiredValue(role);
            var (first, end) = keys.Read(parsed, namespaceOption.GetValue(parsed));
            using var client = etcd();
            await client.CallAsync(
                (node, options) => node.Auth.RoleRevokePermissionAsync(new() { Role = name, Key = first, RangeEnd = end }, options),
                isWrite: true);
            return $"Permission of {(end.IsEmpty ? "key" : "range")} {AuthOutput.FormatRange(first, end)} is revoked from role {name}";
        });
    }

    private static Permission.Types.Type ParseAccess(string access) => access switch
    {
        Read => Permission.Types.Type.Read,
        Write => Permission.Types.Type.Write,
        _ => Permission.Types.Type.Readwrite,
    };
}
