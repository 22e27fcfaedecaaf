using System.Text.Json.Nodes;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd.Auth;
using Google.Protobuf;

namespace ActorQuorum.Cli.Output;

/// <summary>Prints users, roles and permissions.</summary>
internal static class AuthOutput
{
    public static void PrintConfirmation(string text, OutputFormat format)
    {
        if (format == OutputFormat.Json) JsonOutput.Print(new JsonObject { ["result"] = text });
        else TerminalText.WriteLine(text);
    }

    public static void PrintNames(string column, IEnumerable<string> names, OutputFormat format)
    {
        if (format == OutputFormat.Json) JsonOutput.Print(new JsonObject { [column + "s"] = names.ToJson() });
        else if (format == OutputFormat.Table) Tables.Print([column], names, name => [name]);
        else foreach (var name in names) TerminalText.WriteLine(name);
    }

    public static void PrintUser(string name, IEnumerable<string> roles, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(new JsonObject
            {
                ["user"] = name,
                ["roles"] = roles.ToJson(),
            });
        }
        else if (format == OutputFormat.Table)
        {
            Tables.Print(["user", "roles"], [name], user => [user, string.Join(", ", roles)]);
        }
        else
        {
            TerminalText.WriteLine($"User: {name}");
            TerminalText.WriteLine("Roles:" + string.Concat(roles.Select(role => " " + role)));
        }
    }

    public static void PrintRole(string name, IReadOnlyCollection<Permission> permissions, OutputFormat format)
    {
        if (format == OutputFormat.Json) JsonOutput.Print(new JsonObject { ["role"] = name, ["permissions"] = permissions.ToJson(ToJson) });
        else if (format == OutputFormat.Table) PrintRoleTable(name, permissions);
        else PrintRoleLines(name, permissions);
    }

    public static void PrintStatus(bool isEnabled, ulong revision, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(new JsonObject
            {
                ["enabled"] = isEnabled,
                ["revision"] = revision,
            });
        }
        else
        {
            Console.WriteLine($"Authentication Status: {(isEnabled ? "true" : "false")}");
            Console.WriteLine($"AuthRevision: {revision}");
        }
    }

    /// <summary>Formats a key or range like etcdctl.</summary>
    public static string FormatRange(ByteString key, ByteString end) =>
        end.IsEmpty ? Text(key)
        : end is [0] ? $"[{Text(key)}, <open ended>"
        : $"[{Text(key)}, {Text(end)})";

    private static string Text(ByteString key) => PairTable.Text(key, int.MaxValue);

    private static string Line(Permission permission)
    {
        var isPrefix = !permission.RangeEnd.IsEmpty && KeyRange.EndOfPrefix(permission.Key).Equals(permission.RangeEnd);
        return FormatRange(permission.Key, permission.RangeEnd) + (isPrefix ? $" (prefix {Text(permission.Key)})" : "");
    }

    private static bool CanRead(Permission permission) => permission.PermType != Permission.Types.Type.Write;

    private static bool CanWrite(Permission permission) => permission.PermType != Permission.Types.Type.Read;

    private static void PrintRoleLines(string name, IReadOnlyCollection<Permission> permissions)
    {
        TerminalText.WriteLine($"Role {name}");
        Console.WriteLine("KV Read:");
        foreach (var permission in permissions.Where(CanRead)) Console.WriteLine($"\t{Line(permission)}");
        Console.WriteLine("KV Write:");
        foreach (var permission in permissions.Where(CanWrite)) Console.WriteLine($"\t{Line(permission)}");
    }

    private static void PrintRoleTable(string name, IReadOnlyCollection<Permission> permissions) => Tables.Print(
        ["role", "keys", "read", "write"], permissions,
        permission => [name, Line(permission), CanRead(permission) ? "yes" : "no", CanWrite(permission) ? "yes" : "no"]);

    private static JsonObject ToJson(Permission permission)
    {
        var json = new JsonObject { ["key"] = permission.Key.ToBase64() };
        if (!permission.RangeEnd.IsEmpty) json["range_end"] = permission.RangeEnd.ToBase64();
        json["read"] = CanRead(permission);
        json["write"] = CanWrite(permission);
        return json;
    }
}
