using System.CommandLine;
using System.CommandLine.Help;
using ActorQuorum.Cli;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Docs.Tests;

/// <summary>Describes the commands of <c>aq</c> in Markdown, with the groups and the texts of their help.</summary>
internal static class CommandReference
{
    private const int MaxLineLength = 140;

    /// <summary>Links to the guides, and to the sections of the page that are not generated.</summary>
    private static readonly Dictionary<string, string> s_seeAlso = new()
    {
        ["aq put"] = "[Namespaces](#namespaces)",
        ["aq txn"] = "[Transaction syntax](#transaction-syntax)",
        ["aq watch"] = "[Exit codes](#exit-codes)",
        ["aq lease"] = "[Expire keys with a lease](../start/command-line.md#expire-keys-with-a-lease)",
        ["aq lock"] = "[Commands under a lock](#commands-under-a-lock)",
        ["aq vote"] = "[Elect a master](../start/elect-a-master.md)",
        ["aq cluster"] = "[Node processes](#node-processes)",
        ["aq run"] = "[Node processes](#node-processes), [Configuration](configuration.md)",
        ["aq etcd"] = "[etcd's flags](etcd-flags.md)",
        ["aq status"] = "[Output of status, doctor and debug](#output-of-status-doctor-and-debug)",
        ["aq doctor"] = "[Output of status, doctor and debug](#output-of-status-doctor-and-debug)",
        ["aq debug"] = "[Output of status, doctor and debug](#output-of-status-doctor-and-debug)",
        ["aq member"] = "[Members](../operate/members.md)",
        ["aq certs"] = "[TLS](../operate/tls.md)",
        ["aq user"] = "[Users and roles](../operate/users.md)",
        ["aq snapshot"] = "[Backup](../operate/backup.md), [Restore](../operate/restore.md)",
        ["aq mirror"] = "[Live migration](../operate/live-migration.md)",
        ["aq recover"] = "[Disaster recovery](../operate/recovery.md)",
        ["aq give-up"] = "[Corruption](../operate/corruption.md)",
        ["aq journal"] = "[Inspect a journal](../journal/inspect.md)",
        ["aq completion"] = "[Shell completion](#shell-completion)",
    };

    public static IEnumerable<string> Write()
    {
        var root = CommandLine.Build();
        var all = GetDescendants(root).ToDictionary(UsageSyntax.GetFullName);
        s_seeAlso.Keys.ShouldBeSubsetOf(all.Keys);

        // This command has the client options and no others.
        List<Option> clientOptions = [.. GetOptions(all["aq member remove"])];
        var groups = CommandLine.Groups.Select(group => (group.Title, Commands: group.Commands.Select(each => all[$"aq {each.Name}"])));

        yield return "## All commands\n\n| group | commands |\n| --- | --- |";
        foreach (var (title, commands) in groups)
            yield return $"| {title} | {string.Join(", ", commands.Select(command => GetLink(command, command.Name)))} |";
        yield return "\n## Client options\n\nEvery command that is marked as taking the *client options* accepts these:\n";
        foreach (var line in GetTable("option", clientOptions.Select(GetRow))) yield return line;
        foreach (var (title, commands) in groups)
        {
            yield return $"\n## {title}";
            foreach (var command in commands.SelectMany(command => GetDescendants(command).Prepend(command)))
                foreach (var line in Describe(command, clientOptions))
                    yield return line;
        }
    }

    private static IEnumerable<string> Describe(Command command, List<Option> clientOptions)
    {
        var name = UsageSyntax.GetFullName(command);
        var options = GetOptions(command).ToList();
        var isClient = clientOptions.TrueForAll(client => options.Exists(option => option.Name == client.Name));
        if (isClient) options.RemoveAll(option => clientOptions.Exists(client => GetRow(client) == GetRow(option)));

        yield return $"\n### `{name}`\n\n```text\n{string.Join('\n', UsageSyntax.GetUsages(command))}\n```\n";
        yield return Wrap(Escape(command.Description ?? ""));
        if (isClient) yield return "The command takes the [client options](#client-options).";
        var arguments = command.Arguments.Select(argument => GetRow(UsageSyntax.GetLabel(argument), UsageSyntax.Describe(argument)));
        var subcommands = UsageSyntax.GetSubcommands(command)
            .Select(subcommand => $"| {GetLink(subcommand, subcommand.Name)} | {Escape(UsageSyntax.GetSummary(subcommand))}. |");
        string[][] tables =
        [
            GetTable(command.Arguments.Count == 0 ? "option" : "argument or option", [.. arguments, .. options.Select(GetRow)]),
            GetTable("command", subcommands),
        ];
        foreach (var table in tables.Where(table => table.Length > 0)) yield return $"\n{string.Join('\n', table)}";
        if (s_seeAlso.TryGetValue(name, out var links)) yield return $"\nSee also: {links}.";
    }

    private static IEnumerable<Command> GetDescendants(Command parent) =>
        UsageSyntax.GetSubcommands(parent).SelectMany(command => GetDescendants(command).Prepend(command));

    private static IEnumerable<Option> GetOptions(Command command) =>
        UsageSyntax.GetOptions(command).Where(option => option is not HelpOption);

    private static string GetLink(Command command, string text) => $"[`{text}`](#{UsageSyntax.GetFullName(command).Replace(' ', '-')})";

    private static string[] GetTable(string subject, IEnumerable<string> rows) =>
        rows.ToArray() is [_, ..] all ? [$"| {subject} | description |", "| --- | --- |", .. all] : [];

    private static string GetRow(Option option) => GetRow(UsageSyntax.GetLabel(option), UsageSyntax.Describe(option));

    private static string GetRow(string label, string description) =>
        $"| `{label.Replace("|", "\\|", StringComparison.Ordinal)}` | {Escape(description)} |";

    // Markdown would show the text between two dollar signs as a formula, and end a table cell at a vertical bar.
    private static string Escape(string text) =>
        text.Replace("$", "\\$", StringComparison.Ordinal).Replace("|", "\\|", StringComparison.Ordinal);

    private static string Wrap(string text)
    {
        List<string> lines = [];
        foreach (var word in text.Split(' '))
        {
            // A line that begins with a dash could become a list item.
            if (lines.Count > 0 && (word == "-" || lines[^1].Length + 1 + word.Length <= MaxLineLength)) lines[^1] += $" {word}";
            else lines.Add(word);
        }

        return string.Join('\n', lines);
    }
}
