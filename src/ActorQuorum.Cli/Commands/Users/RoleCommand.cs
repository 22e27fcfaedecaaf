using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd.Auth;

namespace ActorQuorum.Cli.Commands.Users;

/// <summary><c>role</c>: manages roles and their permissions. The plain output is the same as etcdctl's.</summary>
internal static class RoleCommand
{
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

    private static Command BuildAdd() =>
        new DocumentedCommand("add", "Adds a role without permissions.", "aq role add shop")
            .WithArgument(Name(), (name, client) =>
                client.ChangeAuthAsync((auth, options) => auth.RoleAddAsync(new() { Name = name }, options), $"Role {name} created"));

    private static Command BuildDelete() =>
        new DocumentedCommand("delete", "Deletes a role, and removes it from all users.", "aq role delete shop")
            .WithArgument(Name(), (name, client) =>
                client.ChangeAuthAsync((auth, options) => auth.RoleDeleteAsync(new() { Role = name }, options), $"Role {name} deleted"));

    private static Command BuildList() =>
        new DocumentedCommand("list", "Lists the roles.", "aq role list", "aq role list -o json").WithClient(async (_, client) =>
        {
            var response = await client.ReadAuthAsync((auth, options) => auth.RoleListAsync(new(), options));
            AuthOutput.PrintNames("role", response.Roles, client.Format);
        });

    private static Command BuildShow()
    {
        var command = new DocumentedCommand("show", "Shows the permissions of a role.", "aq role show shop", "aq role show shop -o table");
        command.Aliases.Add("get");
        return command.WithArgument(Name(), async (name, client) =>
        {
            var response = await client.ReadAuthAsync((auth, options) => auth.RoleGetAsync(new() { Role = name }, options));
            AuthOutput.PrintRole(name, response.Perm, client.Format);
        });
    }

    private static Command BuildGrant()
    {
        var role = Name();
        var keys = new KeyRangeSyntax();
        var access = new Argument<string>("ACCESS") { Description = "read (includes watch), write (includes delete) or readwrite." };
        access.AcceptOnlyFromAmong("read", "write", "readwrite");
        var command = new DocumentedCommand(
            "grant",
            "Grants a role a permission for a key or a range. The permission replaces any existing permission for the same range.",
            "aq role grant shop readwrite shop/ --prefix",
            "aq role grant shop read settings",
            "aq role grant shop readwrite \"\" --prefix --namespace shop")
        {
            role, access, keys,
        };
        command.Aliases.Add("grant-permission");
        return command.WithNamespace((parsed, client, keyspace) =>
        {
            var name = parsed.GetRequiredValue(role);
            var (first, end) = keys.Read(parsed, keyspace);
            var type = Enum.Parse<Permission.Types.Type>(parsed.GetRequiredValue(access), ignoreCase: true);
            var permission = new Permission { PermType = type, Key = first, RangeEnd = end };
            return client.ChangeAuthAsync((auth, options) => auth.RoleGrantPermissionAsync(
                new() { Name = name, Perm = permission }, options), $"Role {name} updated");
        });
    }

    private static Command BuildRevoke()
    {
        var role = Name();
        var keys = new KeyRangeSyntax();
        var command = new DocumentedCommand(
            "revoke",
            "Revokes a permission from a role. The range must be the same as in `aq role grant`.",
            "aq role revoke shop shop/ --prefix",
            "aq role revoke shop settings")
        {
            role, keys,
        };
        command.Aliases.Add("revoke-permission");
        return command.WithNamespace((parsed, client, keyspace) =>
        {
            var name = parsed.GetRequiredValue(role);
            var (first, end) = keys.Read(parsed, keyspace);
            return client.ChangeAuthAsync((auth, options) => auth.RoleRevokePermissionAsync(new() { Role = name, Key = first,
                RangeEnd = end }, options),
                $"Permission of {(end.IsEmpty ? "key" : "range")} {AuthOutput.FormatRange(first, end)} is revoked from role {name}");
        });
    }
}
