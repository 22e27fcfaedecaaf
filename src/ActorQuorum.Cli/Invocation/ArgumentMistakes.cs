using System.CommandLine;
using System.CommandLine.Parsing;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Cli.Invocation;

/// <summary>
/// Finds misspelled options. System.CommandLine treats an unknown option as a positional argument if it can, so
/// <c>put key --prev-vk</c> would write the value "--prev-vk".
/// </summary>
internal static class MisspelledOptions
{
    /// <summary>Returns an error for the first misspelled option, or null.</summary>
    public static string? Find(ParseResult parsed)
    {
        // A command with its own flags, such as aq etcd, validates them itself.
        if (parsed.CommandResult.Command is DocumentedCommand { HasOwnFlags: true }) return null;
        var arguments = parsed.CommandResult.Children.OfType<ArgumentResult>().SelectMany(argument => argument.Tokens).ToArray();

        // Arguments after -- may begin with a dash, so they are skipped.
        var allowed = parsed.Tokens.SkipWhile(token => token.Type != TokenType.DoubleDash).Skip(1).Count();
        var found = arguments.SkipLast(allowed).FirstOrDefault(argument => argument.Value.Length > 1 && argument.Value[0] == '-');
        return found is null
            ? null
            : $"'{found.Value}' is not an option of {parsed.CommandResult.Command.Name}. "
                + "If it is a value, put it after -- at the end of the line.";
    }
}

/// <summary>Detects an unknown subcommand, and suggests the one with the closest spelling.</summary>
internal static class MisspelledCommands
{
    /// <summary>Returns an error for an unknown command, or null.</summary>
    public static string? Find(ParseResult parsed)
    {
        var group = parsed.CommandResult.Command;
        string[] known = [.. group.Subcommands.Where(command => !command.Hidden).Select(command => command.Name)];
        if (known.Length == 0 || parsed.UnmatchedTokens is not [var word, ..]) return null;
        var name = group is RootCommand ? ThisProgram.Name : group.Name;
        return Spelling.Nearest(word, known) is { } nearest
            ? $"{name} has no command '{word}'. Did you mean '{nearest}'?"
            : $"{name} has no command '{word}'.";
    }
}
