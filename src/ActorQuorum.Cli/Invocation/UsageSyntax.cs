using System.CommandLine;
using System.CommandLine.Completions;

namespace ActorQuorum.Cli.Invocation;

/// <summary>Formats the syntax of commands, arguments and options, for the help and for the generated command reference.</summary>
internal static class UsageSyntax
{
    /// <summary>Returns the words that select the command, such as <c>aq member add</c>.</summary>
    public static string GetFullName(Command command) =>
        command.Parents.FirstOrDefault() is Command parent ? $"{GetFullName(parent)} {command.Name}" : ThisProgram.Name;

    /// <summary>Returns one line for running the command itself, if it has an action, and one for its subcommands, if it has any.</summary>
    public static IEnumerable<string> GetUsages(Command command)
    {
        var name = GetFullName(command);
        if (command.Action is not null)
        {
            var required = GetOptions(command).Where(option => option.Required).Select(GetLabel);
            yield return string.Join(' ', [name, .. command.Arguments.Select(GetUsage), .. required, "[OPTIONS]"]);
        }

        if (GetSubcommands(command).Any()) yield return $"{name} COMMAND [OPTIONS]";
    }

    public static IEnumerable<Command> GetSubcommands(Command command) => command.Subcommands.Where(subcommand => !subcommand.Hidden);

    /// <summary>Returns the visible options of the command, followed by the options that it inherits from its parents.</summary>
    public static IEnumerable<Option> GetOptions(Command command) =>
        command.Options.Where(option => !option.Hidden)
            .Concat(command.Parents.OfType<Command>().SelectMany(GetOptions).Where(option => option.Recursive));

    /// <summary>Returns the first sentence of the description, which represents the command in a list.</summary>
    public static string GetSummary(Command command) => (command.Description ?? "").Split(". ")[0].TrimEnd('.');

    public static string GetLabel(Argument argument) =>
        argument.HelpName ?? GetChoices(argument) ?? argument.Name.ToUpperInvariant();

    /// <summary>Returns all names of the option, shortest first, and a placeholder for its value: <c>-c, --config FILE</c>.</summary>
    public static string GetLabel(Option option)
    {
        var names = string.Join(", ", option.Aliases.Append(option.Name).Order(StringComparer.Ordinal).OrderBy(name => name.Length));
        return option.ValueType == typeof(bool) || option.Arity.MaximumNumberOfValues == 0
            ? names
            : $"{names} {option.HelpName ?? GetChoices(option) ?? option.Name.TrimStart('-').ToUpperInvariant()}";
    }

    public static string Describe(Argument argument) =>
        AddDefault(argument.Description, argument.HasDefaultValue ? argument.GetDefaultValue() : null);

    public static string Describe(Option option) =>
        AddDefault(option.Description, option.HasDefaultValue ? option.GetDefaultValue() : null);

    private static string GetUsage(Argument argument)
    {
        var label = GetLabel(argument);
        if (argument.Arity.MaximumNumberOfValues > 1) label += " ...";
        return argument.Arity.MinimumNumberOfValues == 0 || argument.HasDefaultValue ? $"[{label}]" : label;
    }

    private static string? GetChoices(Symbol symbol) =>
        string.Join('|', symbol.GetCompletions(CompletionContext.Empty).Select(choice => choice.Label)) is [_, ..] choices ? choices : null;

    private static string AddDefault(string? description, object? value) =>
        value is string or int ? $"{description?.TrimEnd('.')} [default: {value}]." : description ?? "";
}
