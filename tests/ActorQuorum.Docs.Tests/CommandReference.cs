using System.CommandLine;
using System.CommandLine.Completions;
using ActorQuorum.Cli;

namespace ActorQuorum.Docs.Tests;

/// <summary>Describes the commands of <c>aq</c> in Markdown, with the texts of their help.</summary>
internal static class CommandReference
{
    /// <summary>An option that this many commands have is described only once.</summary>
    private const int MinSharingCommands = 8;

    public static IEnumerable<string> Write()
    {
        var commands = FindCommands(CommandLine.Build(), "aq").ToList();
        var shared = commands.SelectMany(found => GetOptions(found.Command)).GroupBy(Describe)
            .Where(group => group.Count() >= MinSharingCommands).Select(group => group.Key).ToList();
        var clientOptions = GetOptions(commands.Single(found => found.Name == "aq member add").Command)
            .Where(option => shared.Contains(Describe(option))).ToList();
        var ofClients = clientOptions.ConvertAll(Describe);

        yield return "These are the *client options*:\n";
        foreach (var line in ofClients) yield return $"- {line}";
        yield return "\nSeveral commands also have these options:\n";
        foreach (var line in shared.Except(ofClients)) yield return $"- {line}";
        yield return "\nThe commands:\n";
        foreach (var (name, command) in commands)
        {
            var options = GetOptions(command).ToList();
            var isClient = clientOptions.TrueForAll(client => options.Exists(option => option.Name == client.Name));
            if (isClient) options.RemoveAll(option => ofClients.Contains(Describe(option)));
            var named = options.Where(option => shared.Contains(Describe(option))).Select(option => $"`{option.Name}`").ToList();
            if (isClient) named.Insert(0, "client options");

            var usage = string.Join(' ', command.Arguments.Select(GetUsage).Prepend(name));
            yield return $"- **`{usage}`**: {command.Description}" + (named.Count > 0 ? $" Takes {string.Join(", ", named)}." : "");
            foreach (var argument in command.Arguments.Where(argument => argument.HasDefaultValue))
                yield return $"  - `{argument.Name.ToUpperInvariant()}`: {argument.Description} Default: `{argument.GetDefaultValue()}`.";
            foreach (var line in options.Select(Describe).Except(shared)) yield return $"  - {line}";
        }
    }

    private static IEnumerable<(string Name, Command Command)> FindCommands(Command parent, string name) =>
        parent.Subcommands.Where(command => !command.Hidden).SelectMany(command => FindCommands(command, $"{name} {command.Name}")
            .Prepend((Name: $"{name} {command.Name}", Command: command)))
        .Where(found => found.Command.Action is not null);

    private static IEnumerable<Option> GetOptions(Command command) => command.Options.Where(option => !option.Hidden);

    private static string GetUsage(Argument argument)
    {
        var name = GetChoices(argument) is { Length: > 0 } choices ? choices : argument.HelpName ?? argument.Name.ToUpperInvariant();
        if (argument.Arity.MaximumNumberOfValues > 1) name += "…";
        return argument.Arity.MinimumNumberOfValues == 0 || argument.HasDefaultValue ? $"[{name}]" : name;
    }

    private static string GetUsage(Option option)
    {
        var value = option.ValueType == typeof(bool) ? null : option.HelpName ?? GetChoices(option);
        return $"{string.Join('/', option.Aliases.Order(StringComparer.Ordinal).Prepend(option.Name))} {value}".TrimEnd();
    }

    private static string GetChoices(Symbol symbol) =>
        string.Join('|', symbol.GetCompletions(CompletionContext.Empty).Select(choice => choice.Label));

    private static string Describe(Option option)
    {
        var value = option.HasDefaultValue ? option.GetDefaultValue() : null;

        // Markdown would show the text between two dollar signs as a formula.
        var text = option.Description?.Replace("$", "\\$", StringComparison.Ordinal);
        return $"`{GetUsage(option)}`: {text}" + (value is string or int ? $" Default: `{value}`." : "");
    }
}
