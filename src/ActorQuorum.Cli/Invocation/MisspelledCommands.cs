using System.CommandLine;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Cli.Invocation;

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
